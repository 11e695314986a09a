// Lists and edits the settings of a topic or a queue.

import type { Setting } from "@varve/rest-api";
import { useState } from "preact/hooks";
import { request } from "../api/request.ts";
import { url } from "../api/url.ts";
import { useResource } from "../api/use-resource.ts";
import { Permitted } from "../shell/permitted.tsx";
import { describeValue } from "../text/setting-value.ts";
import { TextField } from "./controls.tsx";
import { DialogButton, FormDialog } from "./dialog.tsx";
import { Badge, Card } from "./page.tsx";
import { Loaded, Notice } from "./states.tsx";
import { column, Table } from "./table.tsx";
import { showToast } from "./toast.tsx";

interface Owner {
  readonly kind: "topic" | "queue";
  readonly name: string;
}

export function Settings({ kind, name }: Owner) {
  const resource = useResource<{ settings: readonly Setting[] }>(url`/${kind}s/${name}/settings`);
  const columns = [
    column<Setting>("Setting", ({ key, about, sdkOption }) => (
      <>
        <code>{key}</code> {sdkOption && <code class="muted">{sdkOption}</code>}
        <small>{about}</small>
      </>
    )),
    column<Setting>("Value", (setting) => (
      <span class="row setting-value">
        <Value {...describeValue(setting)} />
        {setting.isSet && <Badge tone="info">Set</Badge>}
        {!setting.isSet && setting.defaultSource !== undefined && <Badge tone="info">Cluster default</Badge>}
      </span>
    )),
    column<Setting>("Action", (setting) => (
      <Permitted needs={[["alter-configs", kind === "topic" ? kind : "group", name]]}>
        <DialogButton label="Edit" class="link">
          <EditSetting kind={kind} name={name} setting={setting} />
        </DialogButton>
      </Permitted>
    )),
  ];
  return (
    <Card>
      <Loaded resource={resource}>{({ settings }) => <Table columns={columns} rows={settings} />}</Loaded>
    </Card>
  );
}

function Value({ raw, words }: { raw?: string; words?: string }) {
  return (
    <>
      {words && <span>{words}</span>}
      {raw && <code class={words && "muted"}>{raw}</code>}
    </>
  );
}

function EditSetting({ kind, name, setting }: Owner & { setting: Setting }) {
  const { key, about, defaultValue } = setting;
  const { raw, words } = describeValue({ key, value: defaultValue, isSet: false });
  const [typed, setTyped] = useState(setting.isSet ? setting.value : "");
  const value = typed.trim().replace(/^unlimited$/, "-1");
  const save = async () => {
    await request("PATCH", url`/${kind}s/${name}/settings`, { [key]: value || null });
    showToast(`Saved ${key}`);
  };
  const flags = value === "" ? { unset: key } : { set: `${key}=${value}` };
  return (
    <FormDialog
      title={`Edit ${key}`}
      submitLabel="Save"
      command={() => ({ path: kind === "topic" ? "topic alter" : "queue config", args: [name], flags })}
      onSubmit={save}
    >
      <p>{about}</p>
      <TextField
        label="Value"
        placeholder={kind === "topic" ? (raw ?? words ?? "") : ""}
        hint="Leave it empty for the default."
        value={typed}
        onChange={setTyped}
      />
      {/^(retention|cleanup)\./.test(key) && (
        <Notice tone="warn">Changing this setting can delete existing records.</Notice>
      )}
    </FormDialog>
  );
}
