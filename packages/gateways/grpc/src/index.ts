// The gRPC services for generic clients: server reflection, and single records through the gateway.

export { type GrpcGateway, grpcGateway } from "./grpc-gateway.ts";
