// Disables the controls, or replaces the screen, that the user lacks a permission for.

import type { ComponentChildren } from "preact";
import { commandLine } from "../text/cli.ts";
import { PageHeader } from "../ui/page.tsx";
import { showToast } from "../ui/toast.tsx";
import { type Denial, type Need, useDenial } from "./permissions.ts";

interface Props {
  /** All of them are needed. */
  readonly needs: readonly Need[];
  readonly children: ComponentChildren;
}

/**
 * Disables the buttons and fields inside, as in `<Permitted needs={[["write", "topic", name]]}>`.
 * A disabled button takes neither focus nor clicks, so an overlay gives the reason.
 */
export function Permitted({ needs, children }: Props) {
  const denial = useDenial(...needs);
  return (
    <div class="permitted">
      <fieldset role="none" disabled={denial !== undefined}>
        {children}
      </fieldset>
      {denial && (
        <button
          type="button"
          class="reason"
          title={denial.reason}
          aria-label={`Not allowed. ${denial.reason}`}
          onClick={() => showToast(`${denial.reason} An administrator can grant it:`, grantCommand(denial))}
        />
      )}
    </div>
  );
}

/** Shows the denial in place of its children. With a `title`, it stands for a whole screen. */
export function Restricted({ title, needs, children }: Props & { title?: string }) {
  const denial = useDenial(...needs);
  if (denial === undefined) return children;
  return (
    <>
      {title && <PageHeader title={title} />}
      <div class="state" role="alert">
        <strong>Access denied</strong>
        <p>{denial.reason} An administrator can grant it:</p>
        <code class="command">{grantCommand(denial)}</code>
      </div>
    </>
  );
}

/** Undefined for a name that no ACL can hold. */
function grantCommand({ grant }: Denial): string | undefined {
  try {
    return commandLine({ path: "acl allow", ...grant });
  } catch {
    return undefined;
  }
}
