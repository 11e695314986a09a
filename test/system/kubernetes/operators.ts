// Registers the custom resources that the chart can create, as their operators would.

import { type ControlPlane, until } from "../../peers/kubernetes/control-plane.ts";

const kinds = [
  ["monitoring.coreos.com", "ServiceMonitor"],
  ["monitoring.coreos.com", "PrometheusRule"],
  ["cert-manager.io", "Certificate"],
] as const;

/** The definitions accept any fields. */
export async function defineOperatorKinds(plane: ControlPlane): Promise<void> {
  const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
  for (const [group, kind] of kinds) {
    const plural = `${kind.toLowerCase()}s`;
    const versions = [{ name: "v1", served: true, storage: true, schema }];
    await plane.call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
      metadata: { name: `${plural}.${group}` },
      spec: { group, scope: "Namespaced", names: { kind, plural }, versions },
    });
    await until(
      () => kind,
      async () => (await plane.call("GET", `/apis/${group}/v1`).then(JSON.stringify, () => "")).includes(plural),
    );
  }
}
