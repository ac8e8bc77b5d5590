/** Decisions about stored settings: what a join stores, and an operator's reset. */
import { accepted, refused, type DecisionContext, type Verdict } from '../base/decision.ts';
import { invalid, type FieldProblem } from '../base/errors.ts';
import type { SettingValues } from './settings-model.ts';
import { readSettings } from './settings.ts';
import { isFleetSetting, storedValuesOf } from './stored-settings.ts';

/** What one electable agent gives. */
export interface SettingsOffer {
  readonly values: SettingValues;
  readonly by: string;
  /** The process has joined before, so a stored value may be newer than its own, and stays. */
  readonly isRepeat: boolean;
}

/** Stores the values, or refuses them all. */
export function decideSettings(context: DecisionContext, offer: SettingsOffer): Verdict<null> {
  const { state, at } = context;
  const { by, isRepeat } = offer;
  const stored = storedValuesOf(state);
  const isNew = ([name, value]: [string, number]): boolean =>
    isRepeat ? stored[name] === undefined : stored[name] !== value;
  const values = Object.fromEntries(Object.entries(offer.values).filter(isNew));
  if (Object.keys(values).length === 0) return accepted(null);
  const problems = problemsOf(context, { ...stored, ...values });
  if (problems.length > 0) {
    const others = state.settings.filter(({ name }) => !Object.hasOwn(offer.values, name));
    const listed = others.map((each) => `${each.name} ${each.value} from ${each.by}`).join(', ');
    const remedy =
      listed === ''
        ? ''
        : `; the fleet has stored ${listed}: set other values, or use \`conclave settings reset\``;
    return refused('INVALID', invalid(problems).message + remedy, problems);
  }
  context.emit({ type: 'settings.given', settings: values, by, since: at });
  return accepted(null);
}

/** The default then holds until a process joins that gives a value. */
export function decideResetSetting(context: DecisionContext, name: string): Verdict<null> {
  if (!isFleetSetting(name)) {
    const problem = invalid([
      { field: 'setting', message: `must be one that the fleet stores, and ${name} is not` },
    ]);
    return { kind: 'refused', problem };
  }
  const { [name]: value, ...others } = storedValuesOf(context.state);
  if (value === undefined) return accepted(null);
  const problems = problemsOf(context, others);
  if (problems.length > 0)
    return refused('CONFLICT', `the default of ${name} does not fit the fleet: ${invalid(problems).message}`);
  context.emit({ type: 'settings.reset', id: name, ...context.asked });
  return accepted(null);
}

/** No standby on the leader's server could follow entries above half of its `max_payload`. */
function problemsOf(
  { settings: present, messageBytesMax = Infinity }: DecisionContext,
  values: SettingValues,
): FieldProblem[] {
  const { settings, problems } = readSettings(values);
  const bytesMax = Math.max(present.entryBytesMax, Math.floor(messageBytesMax / 2));
  if (settings.entryBytesMax <= bytesMax) return problems;
  const message = `must be at most ${bytesMax}, which is half of the max_payload of the leader's NATS server`;
  return [...problems, { field: 'settings.entryBytesMax', message }];
}
