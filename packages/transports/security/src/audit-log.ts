// Records logins, denials and admin changes. Repeats of the first two are counted instead of
// written, so that a client cannot fill the disk.

import { type AclOperation, type AclResource, aclResourceNameBytesMax, getOrInsert, hostOf } from "@varve/model";
import type { Clock, Counter, LogFields, Logger, Metrics, Timer } from "@varve/runtime";
import type { ClientConnection } from "./gatekeeper.ts";
import { auditEventsMax, auditSourcesMax, auditWindowMs } from "./limits.ts";

type RepeatableEvent = "login" | "login-failed" | "denied";

/** The audit events that one user or address has caused in the current period of `auditWindowMs`. */
interface Budget {
  readonly source: LogFields;
  readonly events: Map<string, { readonly fields: LogFields; repeats: number }>;
  omitted: number;
}

export class AuditLog {
  readonly #clock: Clock;
  readonly #output: Logger;
  readonly #events: Counter<"event">;
  readonly #windows = new Map<RepeatableEvent, Map<unknown, Budget>>();
  #timer: Timer | undefined;
  #isClosed = false;

  constructor({ clock, metrics }: { readonly clock: Clock; readonly metrics: Metrics }, output: Logger) {
    this.#clock = clock;
    this.#output = output;
    this.#events = metrics.counter({
      name: "varve_security_events_total",
      help: "Audit events: login, login-failed, denied and change.",
      labels: ["event"],
    });
  }

  login(connection: ClientConnection, user: string, mechanism: string, person?: string): void {
    this.#repeatable("login", {
      user,
      ...(person && { person }),
      ...origin(connection),
      mechanism,
      tls: connection.isTls,
    });
  }

  loginFailed(
    connection: ClientConnection,
    fields: { readonly user: string | undefined; readonly mechanism: string | undefined; readonly cause: string },
  ): void {
    this.#repeatable("login-failed", { ...fields, ...origin(connection) });
  }

  /**
   * Audits a denial.
   * @param isEnforced false if the request went ahead, in permissive mode.
   * @param keys the key or the key prefix, if the request was not for the whole resource.
   */
  denied(
    connection: ClientConnection,
    user: string,
    operation: AclOperation,
    { type, name }: AclResource,
    isEnforced: boolean,
    keys?: { readonly key: string } | { readonly keyPrefix: string },
  ): void {
    const resource = name.slice(0, aclResourceNameBytesMax);
    this.#repeatable("denied", {
      user,
      ...origin(connection),
      operation,
      resourceType: type,
      resource,
      ...keys,
      enforced: isEnforced,
    });
  }

  /**
   * Audits an admin change.
   * @param result "ok", or an error code.
   */
  changed(
    connection: ClientConnection,
    user: string,
    fields: { readonly action: string; readonly target: string; readonly result: string },
  ): void {
    this.#events.add(1, { event: "change" });
    this.#write("change", { user, ...origin(connection), ...fields });
  }

  /** Writes the pending counts. */
  close(): void {
    this.#isClosed = true;
    this.#endWindow();
  }

  #repeatable(event: RepeatableEvent, fields: LogFields): void {
    this.#events.add(1, { event });
    if (this.#isClosed) return;
    this.#timer ??= this.#clock.setTimer(auditWindowMs, () => this.#endWindow());
    const budget = this.#budgetOf(event, fields);
    const key = JSON.stringify(fields);
    const seen = budget.events.get(key);
    if (seen !== undefined) seen.repeats += 1;
    else if (budget.events.size >= auditEventsMax) budget.omitted += 1;
    else {
      budget.events.set(key, { fields, repeats: 0 });
      this.#write(event, fields);
    }
  }

  /**
   * Returns the audit budget of an event's source. Each source has its own, so that one client's flood cannot hide
   * another's events.
   */
  #budgetOf(event: RepeatableEvent, fields: LogFields): Budget {
    const window = getOrInsert(this.#windows, event, () => new Map<unknown, Budget>());
    const field = event === "login-failed" ? "host" : "user";
    const key = window.has(fields[field]) || window.size < auditSourcesMax ? fields[field] : undefined;
    return getOrInsert(window, key, () => ({ source: { [field]: key }, events: new Map(), omitted: 0 }));
  }

  #endWindow(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const [event, window] of this.#windows) {
      for (const { source, events, omitted } of window.values()) {
        for (const { fields, repeats } of events.values()) if (repeats > 0) this.#write(event, { ...fields, repeats });
        if (omitted > 0) this.#write(event, { ...source, omitted });
      }
    }
    this.#windows.clear();
  }

  #write(event: string, fields: LogFields): void {
    this.#output.info("audit", { event, ...fields });
  }
}

function origin({ address, protocol }: ClientConnection): LogFields {
  return { host: hostOf(address) ?? address, protocol };
}
