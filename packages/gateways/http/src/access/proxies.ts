// Finds out where a request comes from: its socket, or what a trusted proxy says about its own client.

import type { IncomingMessage } from "node:http";
import { BlockList, isIP } from "node:net";
import { isLoopback } from "@varve/model";
import { type ConnectionSecurity, formatAddress, splitAddress } from "@varve/runtime";
import { HttpError } from "../problem.ts";

export interface RequestSource {
  /** The client's IP address. */
  readonly ip: string;
  /** Whether a proxy has named the client. The connection then also carries the requests of other clients. */
  readonly isForwarded: boolean;
  /** Whether the client is on this machine. */
  readonly isLocal: boolean;
  /** The host and port that the client asked for, in lower case. */
  readonly host: string;
  /** Whether the client used TLS. */
  readonly isTls: boolean;
  /** The path below which the client sees this node, such as `/varve`; usually empty. */
  readonly prefix: string;
}

export class TrustedProxies {
  readonly #ranges: BlockList | undefined;

  /**
   * Creates the list of proxies whose forwarding headers are trusted.
   * @param proxies valid IP addresses and CIDR ranges.
   */
  constructor(proxies: readonly string[]) {
    for (const proxy of proxies) {
      const [address = "", bits = isIP(address) === 4 ? 32 : 128] = proxy.split("/");
      this.#ranges ??= new BlockList();
      this.#ranges.addSubnet(address, Number(bits), familyOf(address));
    }
  }

  /**
   * Determines a request's client address and host, from a trusted proxy's headers if there is one.
   * @throws {HttpError} 400 if those headers are malformed.
   */
  sourceOf(request: IncomingMessage, { isTls }: ConnectionSecurity): RequestSource {
    const { headers, socket } = request;
    const peer = unmapped(socket.remoteAddress ?? "");
    const direct = {
      ip: peer,
      isLocal: isLoopback(peer),
      isForwarded: false,
      host: headers.host?.toLowerCase() ?? "",
      isTls,
      prefix: "",
    };
    // Each proxy appends its own client. What precedes the first untrusted one could be forged.
    const hops = valuesOf(request, "x-forwarded-for");
    if (!this.#trusts(peer)) {
      // A local proxy that is not listed gains nothing by its headers. But they show if a password crosses the network.
      const isRemote = direct.isLocal && hops.length > 0 && !isLoopback(unmapped(hops.at(-1)!));
      const isExposed = isRemote && /^(?:http|ws)$/i.test(valuesOf(request, "x-forwarded-proto").at(-1) ?? "http");
      return isExposed ? { ...direct, isForwarded: true, isLocal: false, isTls: false } : direct;
    }
    const isForwarded = hops.length > 0;
    let { ip } = direct;
    while (hops.length > 0 && this.#trusts(ip)) ip = ipOf(hops.pop()!);
    const [host, scheme, prefix = ""] = ["host", "proto", "prefix"].map((name) =>
      valuesOf(request, `x-forwarded-${name}`).at(-1),
    );
    if (!/^(?:\/[\w.~%-]+)*\/?$/.test(prefix)) throw malformed("X-Forwarded-Prefix", prefix, "a path");
    return {
      ip,
      isForwarded,
      isLocal: isLoopback(ip),
      host: host?.toLowerCase() ?? direct.host,
      isTls: scheme === undefined ? isTls : /^(?:https|wss)$/i.test(scheme),
      prefix: prefix.replace(/\/$/, ""),
    };
  }

  #trusts(ip: string): boolean {
    return this.#ranges?.check(ip, familyOf(ip)) ?? false;
  }
}

function valuesOf({ headers }: IncomingMessage, name: string): string[] {
  return String(headers[name] ?? "")
    .split(",")
    .map((value) => value.trim())
    .filter(Boolean);
}

/** Extracts the IP address from one hop of a forwarding header, to which some proxies add the port. */
function ipOf(hop: string): string {
  const ip = isIP(hop) !== 0 ? hop : hop.replace(/:\d{1,5}$/, "").replace(/^\[(.*)\]$/, "$1");
  if (isIP(ip) === 0) throw malformed("X-Forwarded-For", hop, "an IP address");
  return unmapped(ip);
}

function unmapped(ip: string): string {
  return splitAddress(formatAddress(ip)).host;
}

function familyOf(ip: string): "ipv4" | "ipv6" {
  return ip.includes(":") ? "ipv6" : "ipv4";
}

function malformed(header: string, value: string, expected: string): HttpError {
  return new HttpError(
    400,
    "INVALID_REQUEST",
    `${header} has ${JSON.stringify(value.slice(0, 100))}, which is not ${expected}`,
    {
      advice: "Fix the proxy's configuration, or remove the proxy from gateway.trusted.proxies.",
    },
  );
}
