// The operators of a message selector, in SQL's three-valued logic. A header is text, and counts as
// a number or a boolean where an operator needs one.

/**
 * A value in a message selector. An exact number is a bigint. Null is a missing header, or the truth value
 * "unknown".
 */
export type Value = string | bigint | number | boolean | null;
export type Truth = boolean | null;

export function truthOf(value: Value): Truth {
  if (typeof value === "boolean") return value;
  return value === "true" ? true : value === "false" ? false : null;
}

export function not(value: Value): Truth {
  const truth = truthOf(value);
  return truth === null ? null : !truth;
}

export function and(left: Value, right: Value): Truth {
  const truths = [truthOf(left), truthOf(right)];
  return truths.includes(false) ? false : truths.includes(null) ? null : true;
}

export function or(left: Value, right: Value): Truth {
  return not(and(not(left), not(right)));
}

/**
 * Applies a selector's comparison operator. Values of unlike types compare as false. Two strings are equal only as
 * text.
 */
export function compare(operator: string, left: Value, right: Value): Truth {
  if (left === null || right === null) return null;
  const isEquality = operator === "=" || operator === "<>";
  if (isEquality && typeof left === "string" && typeof right === "string")
    return (left === right) === (operator === "=");
  if (typeof left === "boolean" || typeof right === "boolean") {
    const [one, other] = [truthOf(left), truthOf(right)];
    return isEquality && one !== null && other !== null && (one === other) === (operator === "=");
  }
  const [one, other] = [numberOf(left), numberOf(right)];
  if (one === null || other === null) return false;
  if (isEquality) return (one <= other && one >= other) === (operator === "=");
  if (operator === "<") return one < other;
  if (operator === ">") return one > other;
  return operator === "<=" ? one <= other : one >= other;
}

/** Applies a selector's arithmetic operator. Integers behave like Java's `long`. */
export function calculate(operator: string, left: Value, right: Value): Value {
  const [one, other] = [numberOf(left), numberOf(right)];
  if (one === null || other === null) return null;
  if (typeof one === "number" || typeof other === "number") return apply(operator, Number(one), Number(other));
  if (other === 0n && (operator === "/" || operator === "%")) return null;
  return BigInt.asIntN(64, apply(operator, one, other));
}

function apply<Operand extends bigint | number>(operator: string, left: Operand, right: Operand): Operand {
  const [one, other] = [left as number, right as number];
  if (operator === "+") return (one + other) as Operand;
  if (operator === "-") return (one - other) as Operand;
  if (operator === "*") return (one * other) as Operand;
  return (operator === "/" ? one / other : one % other) as Operand;
}

function numberOf(value: Value): bigint | number | null {
  if (typeof value === "bigint" || typeof value === "number") return value;
  if (typeof value !== "string") return null;
  if (/^-?\d{1,20}$/.test(value)) return BigInt(value);
  return /^-?\d{1,30}(\.\d{1,30})?([eE][-+]?\d{1,3})?$/.test(value) ? Number(value) : null;
}
