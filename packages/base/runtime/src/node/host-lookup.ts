// The process's host name lookups for connections to brokers. libuv gives lookups at most half of its
// threads, and the cache runs one per name, so those that hang neither block fsyncs nor pile up.

import dns, { type LookupAddress } from "node:dns";
import type { LookupFunction } from "node:net";
import { AddressCache } from "../address-cache.ts";
import { nodeClock } from "./clock.ts";

export const hostAddresses: AddressCache<LookupAddress[]> = new AddressCache(
  nodeClock,
  (host) =>
    new Promise((resolve, reject) => {
      dns.lookup(host, { all: true }, (error, found) => (error ? reject(error) : resolve(found)));
    }),
);

/** Resolves a host name through the process's address cache, for the `lookup` option of `net.connect`. */
export const lookUpHost: LookupFunction = (host, { all }, done) => {
  hostAddresses.resolve(host).then(
    (found) => (all ? done(null, found) : done(null, found[0]!.address, found[0]!.family)),
    (error) => done(error, []),
  );
};
