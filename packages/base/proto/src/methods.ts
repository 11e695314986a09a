// Paths of the client-facing methods that have custom codecs. The others are in methods.gen.ts.

export const produceMethod = "/varve.v1.Data/Produce";
export const fetchMethod = "/varve.v1.Data/Fetch";

/** The paths of the gRPC methods that packages/gateways/grpc serves with its own codecs. */
export const gatewayMethods = {
  publish: "/varve.v1.Records/Publish",
  subscribe: "/varve.v1.Records/Subscribe",
  reflection: "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
  reflectionAlpha: "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo",
} as const;
