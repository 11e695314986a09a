// Lists and searches the ACLs.

import type { AclRow } from "@varve/rest-api";
import { useRoute } from "../shell/router.ts";
import { sentence } from "../text/format.ts";
import { Badge } from "../ui/page.tsx";
import { Notice } from "../ui/states.tsx";
import { column } from "../ui/table.tsx";
import { AclDialog, DeleteAcl } from "./acl-dialogs.tsx";
import { aclText, typeNames, userOf } from "./acl-text.ts";
import { EditableList } from "./editable-list.tsx";
import { strictly } from "./own-access.ts";

const columns = [
  column<AclRow>("User", (acl) => (userOf(acl) === "*" ? <em>Every user</em> : <strong>{userOf(acl)}</strong>)),
  column<AclRow>("Operation", ({ permission, operation, problem }) => (
    <span class="nowrap" title={problem && sentence(problem)}>
      <Badge tone={permission === "allow" ? "good" : "bad"}>{permission}</Badge> {operation}{" "}
      {problem && <Badge tone="warn">May have no effect</Badge>}
    </span>
  )),
  column<AclRow>("Resource", ({ resourceType, resourceName, patternType, keyPrefix }) => {
    const type = typeNames[resourceType];
    if (resourceType === "cluster") return type;
    return (
      <span class="any-text">
        {resourceName === "*" ? (
          `Every ${type.toLowerCase()}`
        ) : (
          <>
            {type}
            {patternType === "prefixed" && " prefix"} <code class="name">{resourceName}</code>
          </>
        )}
        {keyPrefix !== undefined && (
          <>
            , key prefix <code class="name">{keyPrefix}</code>
          </>
        )}
      </span>
    );
  }),
  column<AclRow>("From", ({ host }) => (host === "*" ? <span class="muted">anywhere</span> : <code>{host}</code>)),
];

export function AclList() {
  const { user } = useRoute().query;
  return (
    <>
      {user && (
        <Notice tone="info">
          Only the ACLs that apply to <strong>{user}</strong>. <a href="#/security/acls">Show all</a>
        </Notice>
      )}
      <EditableList
        kind="acl"
        noun="ACL"
        columns={columns}
        query={{ user }}
        emptyHint="An ACL allows or denies a user an operation. Super users need none."
        need={strictly("alter")}
        create={{ label: "Create ACL", dialog: <AclDialog /> }}
        actions={(acl) => [
          { label: "Change", subject: aclText(acl), dialog: <AclDialog replaced={acl} /> },
          { label: "Delete", subject: aclText(acl), dialog: <DeleteAcl acl={acl} /> },
        ]}
      />
    </>
  );
}
