// Records the metadata image after each committed metadata log entry, for as long as one request is in flight.

import type { MetadataImage } from "@varve/metadata";

/**
 * The most metadata images that are recorded while one admin request is in flight. This bounds the memory that a
 * slow request retains, and the work of checking the images.
 */
const imagesMax = 256;

export class ImageHistory {
  readonly #firstIndex: number;
  readonly #images: MetadataImage[];

  constructor(image: MetadataImage, index: number) {
    this.#firstIndex = index;
    this.#images = [image];
  }

  /**
   * Appends a committed metadata image. The history ends at the first gap, such as a snapshot, which could hide a
   * change and its reversal.
   */
  add(image: MetadataImage, index: number): void {
    const { length } = this.#images;
    if (index === this.#firstIndex + length && length < imagesMax) this.#images.push(image);
  }

  /** Returns the first recorded metadata image and every later one up to `index`, or undefined if one is missing. */
  through(index: number): readonly MetadataImage[] | undefined {
    const count = index - this.#firstIndex + 1;
    return count >= 1 && count <= this.#images.length ? this.#images.slice(0, count) : undefined;
  }
}
