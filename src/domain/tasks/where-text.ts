/** The conditions of `where` as the command and the console write them, such as `model=X`, `firmware<2` or `site=["a","b"]`. */
import { invalidField } from '../base/errors.ts';
import { parseJson } from '../../lib/parse/json.ts';

export type Conditions = Readonly<Record<string, Readonly<Record<string, unknown>>>>;

const operators = { '=': 'in', '<': 'lt', '<=': 'lte', '>': 'gt', '>=': 'gte' } as const;

/** A value is JSON if it can be read as that, and otherwise a text. */
export function addCondition(given: string, earlier: Conditions = {}): Conditions {
  const [, field, sign, text] = /^([A-Za-z]\w*)(<=|>=|<|>|=)(.*)$/s.exec(given) ?? [];
  if (field === undefined || text === undefined)
    throw invalidField('where', 'must be a field, one of = < <= > >=, and a value, such as model=X');
  const operator = operators[sign as keyof typeof operators];
  const others = Object.hasOwn(earlier, field) ? earlier[field] : {};
  if (others?.[operator] !== undefined)
    throw invalidField(
      'where',
      `has ${field}${sign} twice; for one of several values, write ${field}=["a","b"]`,
    );
  const parsed = parseJson(text, { depthMax: 2 });
  const value = parsed.ok ? parsed.value : text;
  return { ...earlier, [field]: { ...others, [operator]: operator === 'in' ? [value].flat() : value } };
}

/** The arguments of `--where` that `addCondition` has made these of. */
export function conditionTexts(where: Readonly<Record<string, unknown>>): string[] {
  return Object.entries(where as Conditions).flatMap(([field, condition]) =>
    Object.entries(operators).flatMap(([sign, operator]) =>
      condition[operator] === undefined ? [] : `${field}${sign}${JSON.stringify(condition[operator])}`,
    ),
  );
}
