// A pod's volumes as temporary directories, filled from the API as a kubelet would.

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ControlPlane } from "./control-plane.ts";
import type { Container, Pod, VolumeSource } from "./pod.ts";

export class PodFiles {
  readonly #plane: ControlPlane;
  readonly #pod: Pod;

  constructor(plane: ControlPlane, pod: Pod) {
    this.#plane = plane;
    this.#pod = pod;
  }

  /** Creates the volumes, or updates them to the current Secrets and ConfigMaps. */
  async sync(): Promise<void> {
    for (const volume of this.#pod.spec.volumes) {
      const directory = this.#directoryOf(volume.name);
      mkdirSync(volume.persistentVolumeClaim ? join(directory, "lost+found") : directory, { recursive: true });
      for (const source of volume.projected?.sources ?? [volume])
        for (const [name, content] of await this.#read(source)) writeFileSync(join(directory, name), content);
    }
  }

  /** Replaces the container's mount paths wherever a quoted string or the whole text starts with one. */
  mapPaths(text: string, { volumeMounts }: Container): string {
    return text.replaceAll(/(?<=^|")\/[^"]+/g, (path) => {
      const mount = volumeMounts.find(({ mountPath }) => `${path}/`.startsWith(`${mountPath}/`));
      return mount === undefined ? path : this.#directoryOf(mount.name) + path.slice(mount.mountPath.length);
    });
  }

  /** Undoes `mapPaths`. */
  restorePaths(text: string, { volumeMounts }: Container): string {
    return volumeMounts.reduce(
      (rest, { name, mountPath }) => rest.replaceAll(this.#directoryOf(name), mountPath),
      text,
    );
  }

  /** A claim's directory outlives the pod. */
  #directoryOf(volumeName: string): string {
    const { metadata, spec } = this.#pod;
    const claim = spec.volumes.find(({ name }) => name === volumeName)!.persistentVolumeClaim;
    return join(
      this.#plane.directory,
      "volumes",
      metadata.namespace,
      claim?.claimName ?? `${metadata.uid}-${volumeName}`,
    );
  }

  async #read({ secret, configMap, serviceAccountToken }: VolumeSource): Promise<readonly [string, string][]> {
    const { metadata, spec } = this.#pod;
    const base = `/api/v1/namespaces/${metadata.namespace}`;
    if (serviceAccountToken !== undefined) {
      const path = `${base}/serviceaccounts/${spec.serviceAccountName}/token`;
      const { status } = await this.#plane.call<{ status: { token: string } }>("POST", path, { spec: {} });
      return [[serviceAccountToken.path, status.token]];
    }
    const source = secret ?? configMap;
    if (source === undefined) return [];
    const path = secret ? `${base}/secrets/${secret.secretName}` : `${base}/configmaps/${configMap!.name}`;
    const { data } = await this.#plane.call<{ data: Record<string, string> }>("GET", path);
    const items = source.items ?? Object.keys(data).map((key) => ({ key, path: key }));
    return items.map(({ key, path }) => [path, secret ? atob(data[key]!) : data[key]!]);
  }
}
