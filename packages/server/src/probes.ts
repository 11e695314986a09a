// Connects `http.listener` to a node's status, metrics and access control.

import { hostOf, type ServerConfig } from "@varve/model";
import type { AccessControl } from "@varve/security";
import { exportHealth } from "./health-metrics.ts";
import type { NodeStatus } from "./lifecycle/node-status.ts";
import type { HttpListener, Observed } from "./observed.ts";
import type { ServerPorts } from "./server-ports.ts";

export interface ProbeHooks {
  /** Serves health and metrics; omit to disable HTTP. */
  readonly serveHttp?: (address: string, observed: Observed) => Promise<HttpListener>;
  /** Renders the response to a metrics scrape. */
  readonly exposeMetrics?: Observed["exposeMetrics"];
}

export class Probes {
  readonly #open: (() => Promise<HttpListener>) | undefined;
  #listener: HttpListener | undefined;
  #areAclsKnown: boolean;

  constructor(config: ServerConfig, ports: ServerPorts, hooks: ProbeHooks, status: NodeStatus, access: AccessControl) {
    const { serveHttp, exposeMetrics = async () => ({ contentType: "text/plain", text: "" }) } = hooks;
    const address = config["http.listener"];
    this.#areAclsKnown = config["access.control"] === "off";
    if (address === "" || serveHttp === undefined) return;
    const observed: Observed = {
      logger: ports.logger,
      tls: ports.security?.tls?.clients,
      gatekeeper: access.bareGatekeeper(),
      // A page that has rebound its name to this node cannot log in.
      allowedHosts: config["access.control"] === "enforce" ? undefined : metricsHosts(config),
      isAwaitingAcls: () => !this.#areAclsKnown,
      exposeMetrics,
      readiness: () => status.readiness(),
      stopChecks: () => status.stopChecks(),
    };
    exportHealth(ports, () => status.readiness());
    this.#open = () => serveHttp(address, observed);
  }

  /** The address of the health and metrics listener. Undefined until it is open, or if HTTP is disabled. */
  get address(): string | undefined {
    return this.#listener?.address;
  }

  /**
   * Opens the health and metrics listener, unless it is open already.
   * @throws if the address is in use.
   */
  async open(): Promise<void> {
    this.#listener ??= await this.#open?.();
  }

  /** Starts serving the metrics, which are withheld until then. Call it once the users and ACLs are loaded. */
  admitScrapes(): void {
    this.#areAclsKnown = true;
  }

  async close(): Promise<void> {
    await this.#listener?.close();
  }
}

/** The names under which a node expects scrapes: its own, and those of `gateway.allowed.hosts`. */
export function metricsHosts(config: ServerConfig): ReadonlySet<string> {
  const addresses = [
    config["advertised.listener"],
    config["advertised.kafka.listener"],
    config["advertised.cluster.listener"],
  ];
  const own = [config["http.listener"], ...addresses.flat()].flatMap((address) => hostOf(address) ?? []);
  return new Set(
    [...own, ...own.flatMap(kubernetesAliases), ...config["gateway.allowed.hosts"]].map((host) => host.toLowerCase()),
  );
}

/** The other names under which Kubernetes resolves a pod `POD.SERVICE.NAMESPACE.svc.DOMAIN`, and its service. */
function kubernetesAliases(host: string): readonly string[] {
  const [, pod, service, namespace, domain] = /^([^.]+)\.([^.]+)\.([^.]+)\.(svc(?:\..+)?)$/.exec(host) ?? [];
  if (pod === undefined) return [];
  return [
    `${pod}.${service}`,
    `${pod}.${service}.${namespace}`,
    `${service}.${namespace}`,
    `${service}.${namespace}.${domain}`,
  ];
}
