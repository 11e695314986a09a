// The tables whose rows the isolation test calls.

export { codes } from "../src/v10/codec/descriptors.ts";
export { routes } from "../src/v10/management/routes.ts";
export {
  type MethodName,
  methodFrame,
  methodId,
  methods,
} from "../src/v091/methods.ts";
