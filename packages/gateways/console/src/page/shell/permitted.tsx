// Disables the controls, or replaces the screen, that the user lacks a permission for.

import type { ComponentChildren } from "preact";
import { commandLine } from "../text/cli.ts";
import { PageHeader } from "../ui/page.tsx";
import { showToast } from "../ui/toast.tsx";
import { type Denial, type Need, useDenial } from "./permissions.ts";

interface Props {
  /** The permissions that the user needs, all of them, to use the children. */
  readonly needs: readonly Need[];
  readonly children: ComponentChildren;
}

/**
 * Disables the buttons and fields inside it unless the user has the permissions, as in `<Permitted
 * needs={[["write", "topic", name]]}>`. A disabled button takes neither focus nor clicks, so an overlay gives the
 * reason.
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
          onClick={() => showToast(`${denial.reason} ${denial.advice}`, grantCommand(denial))}
        />
      )}
    </div>
  );
}

/** A button that is disabled unless the user has `need`. In a table, `subject` names its row for a screen reader. */
export function PermittedButton(props: {
  label: string;
  subject?: string;
  class?: string;
  need: Need;
  onClick(): void;
}) {
  const { label, subject, need, ...rest } = props;
  return (
    <Permitted needs={[need]}>
      <button type="button" aria-label={subject && `${label} ${subject}`} {...rest}>
        {label}
      </button>
    </Permitted>
  );
}

/** Shows a denial in place of its children if the user lacks a permission. With a `title`, it fills a whole screen. */
export function Restricted({ title, needs, children }: Props & { title?: string }) {
  const denial = useDenial(...needs);
  if (denial === undefined) return children;
  return (
    <>
      {title && <PageHeader title={title} />}
      <div class="state" role="alert">
        <strong>Access denied</strong>
        <p>{`${denial.reason} ${denial.advice}`}</p>
        {denial.grant && <code class="command">{grantCommand(denial)}</code>}
      </div>
    </>
  );
}

/** The CLI command that grants the missing permission. Undefined if there is none for this denial or name. */
function grantCommand({ grant }: Denial): string | undefined {
  try {
    return grant && commandLine({ path: "acl allow", ...grant });
  } catch {
    return undefined;
  }
}
