// Lists, creates and deletes users, and sets passwords. A password leaves the page only in a request's body.

import type { UserRow } from "@varve/rest-api";
import { needsLogin, request } from "../api/request.ts";
import { url, withQuery } from "../api/url.ts";
import { currentSession } from "../shell/permissions.ts";
import { TextField, useFields } from "../ui/controls.tsx";
import { FormDialog } from "../ui/dialog.tsx";
import { Badge } from "../ui/page.tsx";
import { Notice } from "../ui/states.tsx";
import { column } from "../ui/table.tsx";
import { showToast } from "../ui/toast.tsx";
import { EditableList } from "./editable-list.tsx";
import { strictly } from "./own-access.ts";

const isOwn = (name: string | undefined) => name === currentSession.value!.user;

const columns = [
  column<UserRow>("User", ({ name }) => (
    <>
      <strong>{name}</strong> {isOwn(name) && <Badge tone="plain">You</Badge>}
    </>
  )),
  column<UserRow>("Access", ({ name, isSuperUser }) =>
    isSuperUser ? (
      <span class="nowrap">
        <Badge tone="info">Super user</Badge>
      </span>
    ) : (
      <a href={withQuery("#/security/acls", { user: name })}>ACLs</a>
    ),
  ),
  column<UserRow>("Credentials", ({ mechanisms }) => (
    <span class="muted nowrap">{mechanisms.join(", ").replace(", SCRAM-", ", ")}</span>
  )),
];

export function UserList() {
  return (
    <EditableList
      kind="user"
      columns={columns}
      emptyHint="Users who log in with a certificate or a token need no entry here."
      need={strictly("alter")}
      create={{ label: "Create user", dialog: <PasswordDialog /> }}
      actions={(user) => [
        { label: "Set password", subject: `of ${user.name}`, dialog: <PasswordDialog existing={user.name} /> },
        { label: "Delete", subject: user.name, dialog: <DeleteUser user={user} /> },
      ]}
    />
  );
}

/**
 * The dialog that creates a user, or changes the password of an `existing` one. The equivalent CLI command prompts
 * for the password.
 */
function PasswordDialog({ existing }: { existing?: string }) {
  const [{ typed, password, repeated }, bind] = useFields({ typed: "", password: "", repeated: "" });
  const name = existing ?? typed.trim();
  const isNew = existing === undefined;
  const endsLogin = isOwn(existing) && currentSession.value!.mechanism === "PLAIN";
  const save = async () => {
    if (password !== repeated) throw new Error("the two passwords differ");
    await (isNew
      ? request("POST", "/users", { name, password })
      : request("PUT", url`/users/${name}/password`, { password }));
    if (endsLogin) needsLogin.set(true);
    else showToast(isNew ? `Created user ${name}` : `Changed the password of ${name}`);
  };
  const secret = { type: "password", autocomplete: "new-password", required: true } as const;
  return (
    <FormDialog
      title={isNew ? "Create user" : `Set the password of ${existing}`}
      submitLabel={isNew ? "Create" : "Set password"}
      command={() => ({ path: isNew ? "user add" : "user passwd", args: [name] })}
      onSubmit={save}
    >
      {isNew ? (
        <TextField label="Name" required hint="ACLs decide what the user may do." {...bind("typed")} />
      ) : (
        <p>Clients that have logged in with the old password are disconnected.</p>
      )}
      <div class="fields">
        <TextField label="Password" {...secret} {...bind("password")} />
        <TextField label="Repeat password" {...secret} {...bind("repeated")} />
      </div>
      {endsLogin && (
        <Notice tone="warn">This is your own user. You will have to log in again, with the new password.</Notice>
      )}
    </FormDialog>
  );
}

function DeleteUser({ user: { name, isSuperUser } }: { user: UserRow }) {
  const remove = async () => {
    await request("DELETE", withQuery("/users", { name }));
    showToast(`Deleted user ${name}`);
  };
  return (
    <FormDialog
      title={`Delete user ${name}?`}
      submitLabel="Delete user"
      isDestructive
      confirmation={{ noun: "name", text: name }}
      command={() => ({ path: "user remove", args: [name], flags: { yes: true } })}
      onSubmit={remove}
    >
      <p>Its clients are disconnected. Its ACLs and quota remain, and apply to a new user of the same name.</p>
      {isOwn(name) ? (
        <Notice tone="warn">
          <strong>This locks you out.</strong> It is your own user, and only another administrator can create it again.
        </Notice>
      ) : (
        isSuperUser && <Notice tone="warn">This is a super user. Make sure that another administrator remains.</Notice>
      )}
    </FormDialog>
  );
}
