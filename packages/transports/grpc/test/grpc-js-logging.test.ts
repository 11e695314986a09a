// grpc-js's log settings are process-wide, and belong to the application.

import { experimental, logVerbosity, setLogger, setLogVerbosity } from "@grpc/grpc-js";
import { expect, onTestFinished, test, vi } from "vitest";
import { loadGrpcNetwork } from "../src/index.ts";

test("a client leaves the application's grpc-js log on", async () => {
  const error = vi.fn();
  setLogger({ error });
  setLogVerbosity(logVerbosity.ERROR);
  onTestFinished(() => setLogger(console));
  const network = await loadGrpcNetwork();
  const options = {
    address: "127.0.0.1:0",
    messageBytesMax: 100,
    streamsPerConnectionMax: 1,
    methods: [],
    bulkMethods: [],
  };
  const listener = await network.listen(options, () => ({ status: "UNIMPLEMENTED", message: "" }));
  await network.connect(listener.address, options).close();
  await listener.close(0);
  experimental.log(logVerbosity.ERROR, "from the application");
  expect(error).toHaveBeenCalledWith("from the application");
});
