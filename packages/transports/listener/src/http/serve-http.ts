// Serves HTTP/1.1 on the connection host, for protocols that have their own port and error format.

import { Allowance, type StateMemory } from "@varve/runtime";
import type { ProtocolServer } from "../contract.ts";
import { BodyMemory } from "./body-memory.ts";
import type { HttpService } from "./contract.ts";
import { HttpConnection, type HttpListener } from "./http-connection.ts";
import { anonymousBodiesBytesMax, httpBodiesBytesMax } from "./limits.ts";

export function serveHttp(service: HttpService, memory?: Pick<StateMemory, "allowance">): ProtocolServer {
  const bodyMemory = (bytesMax: number) => new BodyMemory(memory?.allowance(bytesMax) ?? new Allowance(bytesMax));
  const listener: HttpListener = {
    service,
    allowedHosts: new Set(service.allowedHosts?.map((host) => host.toLowerCase())),
    bodies: bodyMemory(httpBodiesBytesMax),
    anonymousBodies: bodyMemory(anonymousBodiesBytesMax),
  };
  return {
    tls: "first",
    accept: (connection) => new HttpConnection(listener, connection),
    close: async (signal) => await service.close?.(signal),
  };
}
