// Deletes a topic, group or queue after the user has typed its name, or a schedule after a plain confirmation.

import { request } from "../api/request.ts";
import { url } from "../api/url.ts";
import { Permitted } from "../shell/permitted.tsx";
import { navigate } from "../shell/router.ts";
import { DialogButton, FormDialog } from "./dialog.tsx";
import { showToast } from "./toast.tsx";

interface DeleteProps {
  readonly kind: "topic" | "group" | "queue" | "schedule";
  readonly name: string;
  /** A sentence that tells the user what the deletion loses. */
  readonly effect: string;
}

export function DeleteButton(props: DeleteProps & { kind: "topic" | "group" | "queue" }) {
  return (
    <Permitted needs={[["delete", props.kind === "topic" ? "topic" : "group", props.name]]}>
      <DialogButton label="Delete">
        <DeleteDialog {...props} />
      </DialogButton>
    </Permitted>
  );
}

export function DeleteDialog({ kind, name, effect }: DeleteProps) {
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
      confirmation={kind !== "schedule" && { noun: "name", text: name }}
      command={() => ({ path: `${kind} remove`, args: [name], flags: { yes: true } })}
      onSubmit={remove}
    >
      <p>{effect} This cannot be undone.</p>
    </FormDialog>
  );
}
