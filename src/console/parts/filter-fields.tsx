/** Controls for one filter each. Their values are stored in the URL, so that a list can be shared. */
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { HOUR_MS } from '../../lib/duration.ts';
import { parseTimeBound } from '../../lib/parse/time-bound.ts';
import { ledgerNow } from '../state/live.ts';
import { go, route } from '../state/route.ts';
import { zone } from './wording.ts';

const SUGGESTIONS_MAX = 50;

function narrow(changes: Readonly<Record<string, string>>): void {
  go({ filter: { ...route.value.filter, ...changes } }, false);
}

interface Field {
  /** The label, such as `Type`. */
  readonly name: string;
  /** The filter's name. */
  readonly of: string;
  readonly values: readonly string[];
  /** Puts the label before the value, for values such as numbers that do not explain themselves. */
  readonly isNamed?: boolean;
}

/** `onChoose` is for a choice that changes other filters too. */
export function SelectFilter(props: Field & { readonly onChoose?: (value: string) => void }) {
  const { name, of, values, isNamed = false, onChoose = (value: string) => narrow({ [of]: value }) } = props;
  const chosen = route.value.filter[of] ?? '';
  const all = chosen === '' || values.includes(chosen) ? values : [chosen, ...values];
  return (
    <select
      class={`button choice ${chosen === '' ? '' : 'chosen'}`}
      aria-label={name}
      value={chosen}
      onChange={({ currentTarget }) => onChoose(currentTarget.value)}
    >
      <option value="">Any {name.toLowerCase()}</option>
      {all.map((value) => (
        <option key={value} value={value}>
          {isNamed ? `${name} ${value}` : value}
        </option>
      ))}
    </select>
  );
}

/** For a filter that is either set or not. `all` and `only` name the two choices. */
export function FlagFilter({ name, of, all, only }: Record<'name' | 'of' | 'all' | 'only', string>) {
  const chosen = route.value.filter[of] ?? '';
  return (
    <select
      class={`button choice ${chosen === '' ? '' : 'chosen'}`}
      aria-label={name}
      value={chosen}
      onChange={({ currentTarget }) => narrow({ [of]: currentTarget.value })}
    >
      <option value="">{all}</option>
      <option value="true">{only}</option>
    </select>
  );
}

/** For a filter with any number of values, of which `values` are suggested. It applies on Enter, on blur, and when it is emptied. */
export function TextFilter({ name, of, values, hint, isNamed = false }: Field & { readonly hint: string }) {
  const chosen = route.value.filter[of] ?? '';
  const [text, setText] = useState(chosen);
  useEffect(() => setText(chosen), [chosen]);
  return (
    <label class={`field group ${isNamed ? 'named' : ''}`}>
      <span class={isNamed ? '' : 'sr'}>{name}</span>
      <input
        type="text"
        list={`${of}s`}
        placeholder={isNamed ? 'any' : `Any ${name.toLowerCase()}`}
        title={hint}
        value={text}
        onInput={({ currentTarget: { value } }) => {
          setText(value);
          if (value === '') narrow({ [of]: '' });
        }}
        onChange={({ currentTarget }) => narrow({ [of]: currentTarget.value.trim() })}
      />
      <datalist id={`${of}s`}>
        {values.slice(0, SUGGESTIONS_MAX).map((value) => (
          <option key={value} value={value} />
        ))}
      </datalist>
    </label>
  );
}

export function CodeFilter({ values }: Pick<Field, 'values'>) {
  const hint = 'The code of the error or one of its causes, such as ECONNREFUSED';
  return <TextFilter name="Error code" of="code" values={values} hint={hint} />;
}

/** Shows the filters that only a link or a typed address sets, so that they can be seen and cleared. */
export function LinkedFilters({ names }: { readonly names: Readonly<Record<string, string>> }) {
  const set = Object.entries(names).filter(([of]) => route.value.filter[of] !== undefined);
  return (
    <>
      {set.map(([of, name]) => (
        <SelectFilter key={of} name={name} of={of} values={[]} isNamed={of.endsWith('Version')} />
      ))}
    </>
  );
}

const ranges: Readonly<Record<string, string>> = {
  '': 'Any time',
  '5m': 'Last 5 minutes',
  '1h': 'Last hour',
  '6h': 'Last 6 hours',
  '24h': 'Last 24 hours',
  '7d': 'Last 7 days',
};
const CUSTOM = 'custom';

const stays: Readonly<Record<string, string>> = {
  '': 'Any time in state',
  '5m': 'In state over 5 min',
  '1h': 'In state over 1 h',
  '24h': 'In state over 1 day',
  '7d': 'In state over 7 days',
};

/** Sets `enteredBefore`. */
export function StayFilter() {
  const { enteredBefore: chosen = '' } = route.value.filter;
  return (
    <select
      class={`button choice ${chosen === '' ? '' : 'chosen'}`}
      aria-label="Time in state"
      value={chosen}
      onChange={({ currentTarget }) => narrow({ enteredBefore: currentTarget.value })}
    >
      {Object.entries({ ...stays, [chosen]: stays[chosen] ?? `In state since ${chosen}` }).map(
        ([value, name]) => (
          <option key={value} value={value}>
            {name}
          </option>
        ),
      )}
    </select>
  );
}

/** Sets `since` and `until`. */
export function TimeFilter() {
  const { since = '', until = '' } = route.value.filter;
  const chosen = until === '' && Object.hasOwn(ranges, since) ? since : CUSTOM;
  const choose = (value: string): void => {
    const from = value === CUSTOM ? new Date(ledgerNow.peek() - HOUR_MS).toISOString() : value;
    narrow({ since: from, until: '' });
  };
  return (
    <>
      <select
        class={`button choice ${chosen === '' ? '' : 'chosen'}`}
        aria-label="Time"
        value={chosen}
        onChange={({ currentTarget }) => choose(currentTarget.value)}
      >
        {Object.entries({ ...ranges, [CUSTOM]: 'Custom range' }).map(([value, name]) => (
          <option key={value} value={value}>
            {name}
          </option>
        ))}
      </select>
      {chosen === CUSTOM && <Bound name="From" of="since" value={since} />}
      {chosen === CUSTOM && <Bound name="To" of="until" value={until} />}
    </>
  );
}

function Bound({ name, of, value }: { readonly name: string; readonly of: string; readonly value: string }) {
  const input = useRef<HTMLInputElement>(null);
  // Not a controlled input, which would reset a date that is half typed.
  useLayoutEffect(() => {
    const at = parseTimeBound(value, ledgerNow.peek());
    const text = at.ok ? localText(at.value) : '';
    if (input.current !== null && input.current.value !== text) input.current.value = text;
  }, [value]);
  return (
    <label class="field bound" title={`In ${zone}`}>
      <span class="dim">{name}</span>
      <input
        type="datetime-local"
        ref={input}
        onChange={({ currentTarget }) => narrow({ [of]: isoText(new Date(currentTarget.value)) })}
      />
    </label>
  );
}

/** `2026-03-01T12:00`, in the browser's time zone. */
function localText(at: number): string {
  return isoText(new Date(at - new Date(at).getTimezoneOffset() * 60_000)).slice(0, 16);
}

/** Empty for an invalid date. */
function isoText(date: Date): string {
  return Number.isNaN(date.getTime()) ? '' : date.toISOString();
}
