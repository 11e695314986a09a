// Turns the application's state into JSON and back, and checks it against its schema both ways.

import { ClusterError } from "@varve/model";
import { parseJsonExactly } from "@varve/record";
import { isThenable } from "../../base/async/maybe-promise.ts";
import { invalidConfig, rebuildAdvice, StateError } from "../../base/errors/state-errors.ts";
import { schemaProblem } from "../../log/typed/define-topic.ts";
import { describeRejection, Rejection } from "../../log/typed/errors.ts";
import { validateExactly } from "../../log/typed/exact-numbers.ts";
import { toJson } from "../../log/typed/json.ts";
import type { StandardSchema } from "../../log/typed/standard-schema.ts";
import { encodeValue } from "../../log/typed/values.ts";
import type { OperatorHost } from "../tasks/operator.ts";

const digitNine = 0x39;

export class StateFormat<Value> {
  readonly #host: OperatorHost;
  readonly #schema: StandardSchema | undefined;

  /**
   * Creates the JSON codec for a pipeline's state values, which validates them if there is a `schema`.
   * @throws {ClusterError} INVALID_CONFIG if `schema` is not a usable Standard Schema.
   */
  constructor(host: OperatorHost, schema: StandardSchema | undefined) {
    const problem = schema === undefined ? undefined : schemaProblem(schema);
    if (problem !== undefined) throw invalidConfig(`the schema of the state ${problem}`);
    this.#host = host;
    this.#schema = schema;
  }

  /**
   * Validates a state value, and returns its JSON.
   * @throws {ClusterError} INVALID_RECORD if the value would not come back from the store as it is.
   */
  encode(value: Value): string {
    if (this.#schema === undefined && Number.isFinite(value)) return `${value}`;
    if (isThenable(value))
      throw new ClusterError("INVALID_RECORD", "the new state is a promise; it must be computed synchronously");
    const encoded = this.#schema === undefined ? plainJson(value) : this.#checkedJson(this.#schema, value);
    if (encoded instanceof Rejection)
      throw new ClusterError("INVALID_RECORD", `the new state is invalid: ${describeRejection(encoded)}`);
    return encoded;
  }

  /**
   * Parses and validates a stored value. Each call returns a new copy, so that a handler's changes
   * to it cannot survive an abort.
   */
  decode(json: string): Value {
    const schema = this.#schema?.["~standard"];
    // Most state is a number, and this is several times faster for those.
    if (schema === undefined)
      return json.charCodeAt(0) <= digitNine && json[0] !== '"' ? (Number(json) as Value) : JSON.parse(json);
    const value = parseJsonExactly(json);
    const result = this.#synchronous(validateExactly(value, (parsed) => schema.validate(parsed)));
    if (result.issues === undefined) return result.value as Value;
    const { id } = this.#host;
    const problem = `stored state does not fit its schema: ${describeRejection(new Rejection(result.issues, undefined, value))}`;
    const advice = `make the schema accept the old form, as with a default, or ${rebuildAdvice(id)}`;
    return this.#host.fail(new StateError(id, "schema", `${problem}; ${advice}`));
  }

  #checkedJson(schema: StandardSchema, value: Value): string | Rejection {
    const encoded = this.#synchronous(encodeValue({ name: "state", schema, codec: undefined }, value));
    return encoded === null ? "null" : (encoded as string | Rejection);
  }

  #synchronous<T>(result: T | Promise<T>): T {
    if (!isThenable(result)) return result;
    result.then(undefined, () => {});
    return this.#host.fail(
      new StateError(this.#host.id, "schema", "the schema of the state is asynchronous; use a synchronous one"),
    );
  }
}

/**
 * Encodes a value that has no schema. Rejects what JSON would change, such as a `Date`, since
 * nothing would convert it back.
 */
function plainJson(value: unknown): string | Rejection {
  const json = toJson(value);
  if (json instanceof Rejection) return json;
  const changes = json.changes.filter(
    ({ path }) => path.reduce((parent, key) => parent[key as never], value as never) !== undefined,
  );
  return changes.length === 0 ? json.text : new Rejection(changes);
}
