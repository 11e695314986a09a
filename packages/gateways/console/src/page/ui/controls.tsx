// Form controls.

import type { ComponentChildren } from "preact";
import { useId, useState } from "preact/hooks";

export { optionalNumber, pairsOf } from "../text/form-values.ts";

interface Binding {
  readonly value: string;
  onChange(value: string): void;
}

/** Holds the text of a form's fields. The second result gives the props that bind a control to one. */
export function useFields<Name extends string>(initial: Readonly<Record<Name, string>>) {
  const [values, setValues] = useState(initial);
  const bind = (name: Name): Binding => ({
    value: values[name],
    onChange: (value) => setValues((last) => ({ ...last, [name]: value })),
  });
  return [values, bind, setValues] as const;
}

export function Form(props: { class: string; onSubmit(): void; children: ComponentChildren }) {
  const submit = (event: Event) => {
    event.preventDefault();
    props.onSubmit();
  };
  // Holding Enter down would confirm a preview unseen.
  const ignoreRepeat = (event: KeyboardEvent) => event.repeat && event.key === "Enter" && event.preventDefault();
  return (
    <form class={props.class} onSubmit={submit} onKeyDown={ignoreRepeat}>
      {props.children}
    </form>
  );
}

interface TextFieldProps extends Binding {
  readonly label: string;
  readonly hint?: string;
  readonly placeholder?: string;
  readonly required?: boolean;
  readonly type?: "password" | "search" | "number";
  readonly autocomplete?: string;
  /** A number of rows, which turns the field into a text area. */
  readonly rows?: number;
}

export function TextField({ label, hint, onChange, rows, type, autocomplete = "off", ...rest }: TextFieldProps) {
  const id = useId();
  const onInput = (event: Event) => onChange((event.target as HTMLInputElement).value);
  const shared = { ...rest, id, onInput, autocomplete, spellcheck: false, "aria-describedby": hint && `${id}-hint` };
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {rows === undefined ? <input {...shared} type={type as "text"} /> : <textarea {...shared} rows={rows} />}
      {hint && <small id={`${id}-hint`}>{hint}</small>}
    </div>
  );
}

/** A labelled drop-down list. The empty value stands for "All". */
export function SelectField({
  label,
  options,
  value,
  onChange,
}: Binding & { label: string; options: readonly string[] }) {
  const id = useId();
  return (
    <div class="field">
      <label for={id}>{label}</label>
      <select id={id} value={value} onChange={(event) => onChange(event.currentTarget.value)}>
        <option value="">All</option>
        {options.map((option) => (
          <option key={option} value={option}>
            {option}
          </option>
        ))}
      </select>
    </div>
  );
}

export function Segmented<T extends string>(props: {
  label: string;
  options: readonly T[];
  value: T;
  onChange(value: NoInfer<T>): void;
}) {
  return (
    <fieldset class="segmented" aria-label={props.label}>
      {props.options.map((option) => (
        <button key={option} type="button" aria-pressed={option === props.value} onClick={() => props.onChange(option)}>
          {option}
        </button>
      ))}
    </fieldset>
  );
}
