// Writes records as CSV (RFC 4180) that a spreadsheet opens as text.

import { Buffer, isUtf8 } from "node:buffer";
import type { DecodedField } from "@varve/client";
import { fieldJson, type ReadRecord } from "@varve/gateway";

/** The first line of a CSV export. Its byte order mark makes Excel read UTF-8. */
export const csvHeader = "\ufeffpartition,offset,timestamp,key,value,headers\r\n";

/**
 * Matches the start of a formula inside a CSV field. A spreadsheet that splits at semicolons or tabs ignores the
 * quotes, so a cell can start there too.
 */
const innerFormula = /[;\t\r\n](?=[ "]*(?:[=+@＝＋－＠]|-(?![\d.,]+(?:[;\t\r\n]|$))))/g;

export function csvRow({ partition, offset, timestamp, key, value, headers, decoded }: ReadRecord): string {
  const pairs = headers.map((header) => `[${JSON.stringify(header.key)},${fieldJson(header.value)}]`);
  const time = new Date(timestamp < 0 ? Number.NaN : timestamp).toJSON() ?? "";
  const fields = `${fieldCell(key, decoded?.key)},${fieldCell(value, decoded?.value)}`;
  return `${partition},${offset},${time},${fields},${pairs.length === 0 ? "" : cell(`[${pairs.join(",")}]`)}\r\n`;
}

function fieldCell(bytes: Uint8Array | null, decoded: DecodedField | undefined): string {
  if (bytes === null) return "";
  if (decoded !== undefined && decoded.error === undefined)
    return cell(typeof decoded.value === "string" ? decoded.value : decoded.json());
  return cell(isUtf8(bytes) ? Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString() : fieldJson(bytes));
}

/**
 * Formats a CSV cell, with an apostrophe where a spreadsheet could take it for a formula. A plain number cannot be
 * one.
 */
function cell(text: string): string {
  const isFormula = /^(?:[\t\r\n]|[\s\p{Cc}]*[=+\-@＝＋－＠])/u.test(text) && !/^-\d+(?:\.\d+)?$/.test(text);
  return `"${isFormula ? "'" : ""}${text.replace(innerFormula, "$&'").replaceAll('"', '""')}"`;
}
