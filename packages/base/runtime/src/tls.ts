// TLS options and results, shared by the TCP and message network ports.

/** The certificates and key for TLS, as PEM text. */
export interface TlsMaterial {
  /**
   * The CAs that the peer's certificate must lead to, roots or intermediates. A client without it
   * trusts Node's CAs.
   */
  readonly ca?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  /** Decrypts `key`. */
  readonly passphrase?: string | undefined;
}

/** A certificate that has been verified against a trusted CA. */
export interface PeerCertificate {
  /** The certificate's common name. Undefined unless its subject has exactly one. */
  readonly commonName: string | undefined;
  /** The subject alternative names of type URI. */
  readonly uris: readonly string[];
  /** When the certificate expires, in Unix milliseconds. */
  readonly expiresMs: number;
}

/** What a listener knows about an accepted connection. */
export interface ConnectionSecurity {
  readonly isTls: boolean;
  readonly certificate: PeerCertificate | undefined;
  /** The server name that the client sent in its handshake (SNI). It is not verified. */
  readonly serverName?: string | undefined;
}

export const plaintextConnection: ConnectionSecurity = { isTls: false, certificate: undefined };

export interface ServerTls {
  /**
   * Returns the server's certificates and key. It is called for each connection, and returns the same object until
   * the files change.
   */
  material(): TlsMaterial;
  /** Whether clients must present a certificate. One that is presented must be valid, even if it is optional. */
  readonly clientCertificate: "none" | "optional" | "required";
  /** Returns why a trusted client certificate may not connect, or undefined. */
  readonly checkIdentity?: ((certificate: PeerCertificate) => string | undefined) | undefined;
  /** Also serves connections that do not start with a TLS handshake. */
  readonly allowPlaintext: boolean;
  /** Whether a TCP listener accepts a connection in plaintext, and delays its TLS handshake until `startTls`. */
  readonly isUpgrade?: boolean | undefined;
  /** The current limit on handshakes in progress, at least 1. One more closes the oldest. Defaults to 1,000. */
  readonly pendingHandshakesMax?: (() => number) | undefined;
  /** Reports a connection that was rejected before it reached the listener's owner. Not rate-limited. */
  rejected(remoteAddress: string, cause: string): void;
}

export interface ClientTls {
  /**
   * Returns the client's certificates and key. It is called for each connection, and returns the same object until
   * they change.
   */
  material(): TlsMaterial;
  /** The name that the server's certificate must have. Defaults to the host being dialled. */
  readonly serverName?: string | undefined;
  /** Replaces the check of the name. Returns why a trusted certificate is the wrong one, or undefined. */
  readonly checkIdentity?: ((certificate: PeerCertificate) => string | undefined) | undefined;
  /** Reconnects without TLS if the server does not speak it. */
  readonly allowPlaintext?: boolean | undefined;
}
