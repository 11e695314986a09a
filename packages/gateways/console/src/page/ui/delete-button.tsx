// Deletes a topic, group or queue after the user has typed its name.

import { useState } from "preact/hooks";
import { request } from "../api/request.ts";
import { url } from "../api/url.ts";
import { Permitted } from "../shell/permitted.tsx";
import { navigate } from "../shell/router.ts";
import { TextField } from "./controls.tsx";
import { DialogButton, FormDialog } from "./dialog.tsx";
import { showToast } from "./toast.tsx";

interface DeleteProps {
  readonly kind: "topic" | "group" | "queue";
  readonly name: string;
  /** A sentence that tells the user what the deletion loses. */
  readonly effect: string;
}

export function DeleteButton(props: DeleteProps) {
  return (
    <Permitted needs={[["delete", props.kind === "topic" ? "topic" : "group", props.name]]}>
      <DialogButton label="Delete">{(close) => <DeleteDialog {...props} onClose={close} />}</DialogButton>
    </Permitted>
  );
}

function DeleteDialog({ kind, name, effect, onClose }: DeleteProps & { onClose(): void }) {
  const [typed, setTyped] = useState("");
  const remove = async () => {
    await request("DELETE", url`/${kind}s/${name}`);
    showToast(`Deleted ${kind} ${name}`);
    navigate(`#/${kind}s`);
  };
  return (
    <FormDialog
      title={`Delete ${kind} ${name}?`}
      submitLabel={`Delete ${kind}`}
      isDestructive
      isDisabled={typed.trim() !== name.trim()}
      command={() => ({ path: `${kind} remove`, args: [name], flags: { yes: true } })}
      onSubmit={remove}
      onClose={onClose}
    >
      <p>{effect} This cannot be undone.</p>
      <TextField label="Type the name to confirm" value={typed} onChange={setTyped} />
    </FormDialog>
  );
}
