// The buttons beside a list's search box.

import type { Need } from "../shell/permissions.ts";
import { Permitted } from "../shell/permitted.tsx";
import { CopyCli } from "../ui/copy-cli.tsx";

/** The buttons above a list of users, ACLs or quotas. `listing` is the CLI command that prints the list. */
export function ListActions(props: { listing: string; label: string; need: Need; onClick(): void }) {
  return (
    <div class="row list-actions">
      <CopyCli command={() => ({ path: props.listing })} />
      <Permitted needs={[props.need]}>
        <button type="button" class="primary" onClick={props.onClick}>
          {props.label}
        </button>
      </Permitted>
    </div>
  );
}
