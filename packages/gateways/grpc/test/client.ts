// A grpc-js client of the Records service, built from the .proto files.

import * as grpc from "@grpc/grpc-js";
import { loadPackageDefinition } from "@varve/proto";

const service = (await loadPackageDefinition())["varve.v1.Records"] as grpc.ServiceDefinition;
const Records = grpc.makeClientConstructor(service, "Records");

export class RecordsClient {
  readonly stub: InstanceType<typeof Records>;

  constructor(address: string, options: grpc.ChannelOptions = {}) {
    this.stub = new Records(address, grpc.credentials.createInsecure(), options);
  }

  publish(topic: string, records: readonly object[]) {
    return new Promise((resolve, reject) => {
      this.stub.Publish({ topic, records }, (error, response) => (error ? reject(error) : resolve(response)));
    });
  }

  /** Resolves with the first response. */
  async subscribe(request: object) {
    const call = this.stub.Subscribe(request);
    const responses = [];
    const ended = new Promise<grpc.StatusObject>((resolve) => {
      call
        .on("error", resolve)
        .on("end", () => resolve({ code: grpc.status.OK, details: "", metadata: new grpc.Metadata() }));
    });
    call.on("data", (response) => responses.push(response));
    await Promise.race([ended, new Promise((resolve) => call.once("data", resolve))]);
    const records = () => responses.flatMap((response) => response.records);
    return {
      responses,
      ended,
      records,
      values: () => records().map(({ value }) => value),
      [Symbol.dispose]: () => call.cancel(),
    };
  }

  /** Reads a subscription that has a limit. */
  async read(request: object) {
    const { ended, records } = await this.subscribe(request);
    const status = await ended;
    if (status.code !== grpc.status.OK) throw status;
    return records();
  }

  [Symbol.dispose](): void {
    this.stub.close();
  }
}
