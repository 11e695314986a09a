// Server settings that locate the object store. None holds a secret. See docs/tiered-storage.md.

import type { Table } from "./property.ts";

export const objectStoreConfigTable = {
  "remote.storage.url": {
    type: "text",
    default: "",
    restart: true,
    about:
      "Where tiered topics keep their history: s3://bucket/prefix or file:///directory, the same on every node. Empty disables tiered storage.",
  },
  "remote.storage.endpoint": {
    type: "text",
    default: "",
    restart: true,
    about: "http: or https: URL of an S3-compatible server. Defaults to Amazon S3 in remote.storage.region.",
  },
  "remote.storage.region": {
    type: "text",
    default: "",
    restart: true,
    about: "The bucket's region. Defaults to AWS_REGION, AWS_DEFAULT_REGION or us-east-1.",
  },
  "remote.storage.addressing": {
    type: "choice",
    choices: ["auto", "path", "virtual"],
    default: "auto",
    restart: true,
    about:
      "Whether the bucket is in the URL's path or host name. auto uses the path with remote.storage.endpoint, or if the bucket's name has a dot.",
  },
  "remote.storage.credentials.file": {
    type: "text",
    default: "",
    restart: true,
    about:
      "S3 keys in the format of ~/.aws/credentials, reloaded every minute. Defaults to AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, then to AWS's own files, and then to the role of the pod or task.",
  },
  "remote.storage.instance.metadata.url": {
    type: "text",
    default: "",
    restart: true,
    about:
      "Take S3 keys from the EC2 instance's role, through the metadata service (IMDSv2) at this URL. If empty, that service is never contacted.",
  },
  "remote.storage.encryption": {
    type: "choice",
    choices: ["default", "AES256", "aws:kms", "aws:kms:dsse"],
    default: "default",
    restart: true,
    about: "The server-side encryption that S3 uploads ask for. default sends no header, so the bucket's own applies.",
  },
  "remote.storage.kms.key.id": {
    type: "text",
    default: "",
    restart: true,
    about: "The id or ARN of the KMS key, if remote.storage.encryption is aws:kms or aws:kms:dsse.",
  },
  "remote.storage.class": {
    type: "text",
    default: "",
    restart: true,
    about: "The S3 storage class of new objects, such as INTELLIGENT_TIERING. Defaults to the bucket's.",
  },
  "remote.storage.part.bytes": {
    type: "bytes",
    default: 8_388_608,
    min: 5_242_880,
    max: 2_147_483_648,
    restart: true,
    about: "Larger objects go to S3 in parts of this size. Each of a broker's four uploads holds two parts in memory.",
  },
  "remote.storage.proxy.url": {
    type: "text",
    default: "",
    restart: true,
    about: "http: or https: URL of an HTTP proxy for requests to S3 and STS. HTTPS_PROXY is not read.",
  },
} as const;
objectStoreConfigTable satisfies Table;
