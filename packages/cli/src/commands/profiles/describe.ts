// Describes a profile for `varve profile`, without its password.

import { findProfile, type Profile, type Profiles } from "../../connecting/profile-file.ts";

export interface ProfileDescription extends Omit<Profile, "password"> {
  readonly name: string;
  readonly current: boolean;
  readonly hasSavedPassword: boolean;
}

export function describeProfile(profiles: Profiles, name: string): ProfileDescription {
  // Fields are listed, because one that was added by hand could be a secret.
  const {
    bootstrap,
    tls,
    tlsCa,
    tlsCert,
    tlsKey,
    tlsServerName,
    user,
    passwordFile,
    password,
    mechanism,
    tokenFile,
    dataDir,
  } = findProfile(profiles, name);
  const settings = {
    bootstrap,
    tls,
    tlsCa,
    tlsCert,
    tlsKey,
    tlsServerName,
    user,
    passwordFile,
    mechanism,
    tokenFile,
    dataDir,
  };
  return { name, current: name === profiles.current, ...settings, hasSavedPassword: password !== undefined };
}
