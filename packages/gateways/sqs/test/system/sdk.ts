// AWS's SDK with dummy credentials, so that it looks for none.

import { SQS, type SQSClientConfig } from "@aws-sdk/client-sqs";

process.env.AWS_EC2_METADATA_DISABLED = "true";

/** For a client of any service. @param address is on loopback. */
export const awsConfig = (address: string) =>
  ({
    endpoint: `http://${address}`,
    region: "us-east-1",
    credentials: { accessKeyId: "dummy", secretAccessKey: "dummy" },
    defaultsMode: "legacy",
    maxAttempts: 1,
  }) as const;

export function sqsClient(address: string, config: SQSClientConfig = {}): SQS {
  return new SQS({ ...awsConfig(address), useQueueUrlAsEndpoint: false, ...config });
}
