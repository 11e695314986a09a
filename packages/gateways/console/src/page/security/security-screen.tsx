// Users, ACLs and quotas, and what the cluster's access control makes of them.

import { currentSession } from "../shell/permissions.ts";
import { Restricted } from "../shell/permitted.tsx";
import { Badge, PageHeader, Tabs } from "../ui/page.tsx";
import { Empty, Notice } from "../ui/states.tsx";
import { AclList } from "./acl-list.tsx";
import { strictly } from "./own-access.ts";
import { QuotaList } from "./quota-list.tsx";
import { UserList } from "./user-list.tsx";

const tabs = { "": "Users", acls: "ACLs", quotas: "Quotas" };
const modes = {
  off: ["Access control off", "plain"],
  permissive: ["Not enforced", "warn"],
  enforce: ["Enforced", "good"],
} as const;

export function SecurityScreen({ tab }: { tab: string | undefined }) {
  const { accessControl } = currentSession.value!;
  const [label, tone] = modes[accessControl];
  return (
    <>
      <PageHeader title="Security" badge={<Badge tone={tone}>{label}</Badge>} />
      <Tabs base="#/security" tabs={tabs} current={tab} />
      {accessControl === "permissive" && (
        <Notice tone="warn">
          With <code>access.control=permissive</code>, clients need no login, and denials are only logged.
        </Notice>
      )}
      {tab === "quotas" ? (
        <Restricted needs={[strictly("describe-configs")]}>
          <QuotaList />
        </Restricted>
      ) : accessControl === "off" ? (
        <Empty title="Access control is off">
          Any client that reaches a broker may do everything. To manage users and ACLs, start the nodes with{" "}
          <code>access.control=enforce</code>, or try it with <code class="nowrap">varve up --secure</code>.{" "}
          <a href="#/security/quotas">Quotas for client ids</a> work without it.
        </Empty>
      ) : (
        <Restricted needs={[strictly("describe")]}>{tab === "acls" ? <AclList /> : <UserList />}</Restricted>
      )}
    </>
  );
}
