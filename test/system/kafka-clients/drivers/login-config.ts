// Translates a login into the settings of each client. The SCRAM settings come from the migration guide.

import type { KafkaConfig } from "kafkajs";
import type { Properties } from "../../../peers/kafka/jvm.ts";
import type { IssuedCertificate, Pki } from "../../../support/security/pki.ts";
import { guideProperties } from "../guide.ts";

export type Login = { readonly address: string } & (
  | {
      readonly mechanism: "SCRAM-SHA-256" | "SCRAM-SHA-512" | "PLAIN";
      readonly username: string;
      readonly password: string;
    }
  | { readonly mechanism: "OAUTHBEARER"; readonly token: string }
  | { readonly mechanism: "certificate"; readonly certificate: IssuedCertificate }
  | { readonly mechanism: "plaintext" }
);

export function librdkafkaConfig(pki: Pki, login: Login): Properties {
  const address = { "bootstrap.servers": login.address };
  const tls = { ...address, "ssl.ca.location": pki.authority.certFile };
  switch (login.mechanism) {
    case "plaintext":
      return address;
    case "certificate": {
      const { certFile, keyFile } = login.certificate;
      return { ...tls, "security.protocol": "SSL", "ssl.certificate.location": certFile, "ssl.key.location": keyFile };
    }
    case "OAUTHBEARER":
      return { ...tls, "security.protocol": "SASL_SSL", "sasl.mechanism": login.mechanism, "test.token": login.token };
    default: {
      const sasl = {
        "sasl.mechanism": login.mechanism,
        "sasl.username": login.username,
        "sasl.password": login.password,
      };
      return { ...guideProperties("kcat.properties"), ...tls, ...sasl };
    }
  }
}

/** @param tokenFile the name of the file that receives a JWT. */
export function javaConfig(pki: Pki, login: Login, tokenFile = `${crypto.randomUUID()}.jwt`): Properties {
  const address = { "bootstrap.servers": login.address };
  const guide = guideProperties("client.properties");
  const tls = { ...guide, ...address, "ssl.truststore.location": pki.authority.certFile };
  const sasl = (jaas: string) => ({ ...tls, "sasl.mechanism": login.mechanism, "sasl.jaas.config": jaas });
  switch (login.mechanism) {
    case "plaintext":
      return address;
    case "certificate": {
      const keystore = pki.write(`${crypto.randomUUID()}.pem`, `${login.certificate.key}\n${login.certificate.cert}`);
      return { ...tls, "security.protocol": "SSL", "ssl.keystore.type": "PEM", "ssl.keystore.location": keystore };
    }
    case "OAUTHBEARER": {
      const module = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule";
      const refresh = { "sasl.login.refresh.min.period.seconds": 0, "sasl.login.refresh.buffer.seconds": 0 };
      return { ...sasl(`${module} required tokenFile="${pki.write(tokenFile, login.token)}";`), ...refresh };
    }
    default: {
      const scram = String(guide["sasl.jaas.config"])
        .replace('"alice"', `"${login.username}"`)
        .replace("alice-secret", login.password);
      return sasl(login.mechanism === "PLAIN" ? scram.replace("scram.Scram", "plain.Plain") : scram);
    }
  }
}

export function kafkajsConfig(pki: Pki, login: Login): KafkaConfig {
  const brokers = [login.address];
  const ssl = { ca: pki.authority.cert };
  switch (login.mechanism) {
    case "plaintext":
      return { brokers };
    case "certificate":
      return { brokers, ssl: { ...ssl, cert: login.certificate.cert, key: login.certificate.key } };
    case "OAUTHBEARER":
      return {
        brokers,
        ssl,
        sasl: { mechanism: "oauthbearer", oauthBearerProvider: async () => ({ value: login.token }) },
      };
    default:
      return {
        brokers,
        ssl,
        sasl: { mechanism: login.mechanism.toLowerCase(), username: login.username, password: login.password },
      };
  }
}
