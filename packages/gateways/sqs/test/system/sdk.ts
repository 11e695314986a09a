// AWS's SDK with dummy credentials, so that it looks for none.

import { SQS, type SQSClientConfig } from "@aws-sdk/client-sqs";

process.env.AWS_EC2_METADATA_DISABLED = "true";

/** @param address is on loopback. */
export function sqsClient(address: string, config: SQSClientConfig = {}): SQS {
  return new SQS({
    endpoint: `http://${address}`,
    region: "us-east-1",
    credentials: { accessKeyId: "dummy", secretAccessKey: "dummy" },
    defaultsMode: "legacy",
    useQueueUrlAsEndpoint: false,
    maxAttempts: 1,
    ...config,
  });
}
