/**
 * A caller's own key lives as long as its recipient, which may be for ever. So when keys run short, the type that holds most loses
 * its oldest. Keys are evicted only from `state.keysByType`, which has no key of a stored message or of a failed recipient, and no key goes
 * within its window. The shares are below those at which a fleet holds timers back or counts as nearly full.
 * The keys of submits and proposals go before all others, oldest first.
 * A fleet with an archive reaches them only if its keys cannot move there: see `key-archiving.ts`.
 */
import { present } from '../../lib/assert.ts';
import { orRaise, CAPACITY_FOR_KEYS, type LimitsInForce } from './remedies.ts';
import { fullDuration } from '../../lib/duration.ts';
import { counted } from '../../lib/counted.ts';
import { sumOf } from '../../lib/sum.ts';
import { utf8Length } from '../../lib/utf8-length.ts';
import { keyBytes } from '../base/bytes.ts';
import type { DecisionContext } from '../base/decision.ts';
import { bytesInEntry } from '../base/sizes.ts';
import type { FleetState } from '../base/state.ts';
import type { WorkFinding } from '../base/work-problems.ts';
import type { Settings } from '../settings/settings.ts';
import { KEY_LIFE_WANTED_MS } from '../keys/keys-model.ts';
import { usedBytesOf } from './capacity.ts';
import { OF_SUBMITS } from '../keys/lasting-keys.ts';

/** Keys are short in number above this share of `requestKeysMax`. */
const COUNT_SHARE = 0.85;
/** They are short in bytes above this share of `keptBytesMax`, but may always take the second share, since that would gain little. */
const BYTES_SHARE = 0.7;
const OWN_BYTES_SHARE = 0.1;
/**
 * While the largest type has only keys within their window, the others lose theirs. But once they hold only this share of the limit,
 * they keep their recent keys, so that a flood of calls to one type does not cost every type its keys.
 */
const SPARED_SHARE = 0.25;
/** Dropping goes on to this part of those shares, so that it is not due again with the next key. */
const TRIMMED_PART = 0.999;
/** Below this part, a shortage is over. */
const RELIEVED_PART = 0.9;
/** Bounds of one decision, and of one event. */
const DROPS_MAX = 1_000;
const EVENT_BYTES_MAX = 4_000;

interface Fleet {
  readonly state: FleetState;
  readonly settings: Pick<Settings, 'requestKeysMax' | 'keptBytesMax'>;
}

interface Shortage {
  readonly setting: keyof Fleet['settings'];
  /** In the unit of the setting. */
  readonly excess: number;
}

/** `part` scales the shares. */
function shortageOf({ state, settings }: Fleet, part: number): Shortage | null {
  if (state.keysByType.size === 0) return null;
  const count = state.keys.size - Math.floor(part * COUNT_SHARE * settings.requestKeysMax + 0.5);
  if (count > 0) return { setting: 'requestKeysMax', excess: count };
  const bytesMax = part * settings.keptBytesMax;
  const bytes = usedBytesOf(state) - BYTES_SHARE * bytesMax;
  if (bytes <= 0) return null;
  const ofSubmits = state.keysByType.get(OF_SUBMITS)?.bytes ?? 0;
  const own = Math.max(
    ofSubmits,
    sumOf(state.keysByType.values(), (each) => each.bytes) - OWN_BYTES_SHARE * bytesMax,
  );
  return own > 0 ? { setting: 'keptBytesMax', excess: Math.min(bytes, own) } : null;
}

export function areKeysShort(fleet: Fleet): boolean {
  return shortageOf(fleet, 1) !== null;
}

/** A type's keys as a decision goes through them. */
interface Holder {
  readonly keys: Iterator<string, undefined>;
  /** What it would hold after the drops so far, in the unit of the shortage. Infinite for the keys that go first. */
  held: number;
}

/** Returns false if keys are still short, and no more of them can go yet. */
export function decideKeyDrops(context: DecisionContext): boolean {
  const { state, settings, at } = context;
  const shortage = shortageOf(context, TRIMMED_PART);
  if (shortage === null) return true;
  const isOfBytes = shortage.setting === 'keptBytesMax';
  const holders = Array.from(state.keysByType, ([type, { keys, bytes }]): Holder => ({
    keys: keys.values(),
    held: type === OF_SUBMITS ? Infinity : isOfBytes ? bytes : keys.size,
  }));
  const dropped: string[] = [];
  const spared = SPARED_SHARE * settings[shortage.setting];
  let isLargestStuck = false;
  let { excess } = shortage;
  while (excess > 0 && holders.length > 0 && dropped.length < DROPS_MAX) {
    const ageMin = isLargestStuck && sumOf(holders, ({ held }) => held) <= spared ? KEY_LIFE_WANTED_MS : 0;
    const largest = holders.reduce((most, each) => (each.held > most.held ? each : most));
    const key = largest.keys.next().value;
    const remembered = key === undefined ? undefined : present(state.keys.get(key), 'a listed key');
    const { ended, windowMs = 0 } = remembered ?? {};
    if (
      key === undefined ||
      remembered === undefined ||
      at - (ended?.at ?? at) < Math.max(windowMs, ageMin)
    ) {
      holders.splice(holders.indexOf(largest), 1);
      isLargestStuck ||= largest.held < Infinity;
      continue;
    }
    const size = isOfBytes ? keyBytes(key, remembered) : 1;
    dropped.push(key);
    largest.held -= size;
    excess -= size;
  }
  emitDrops(context, dropped);
  return holders.length > 0;
}

function emitDrops(context: DecisionContext, all: readonly string[]): void {
  let [from, bytes] = [0, 0];
  for (const [i, key] of all.entries()) {
    bytes += bytesInEntry.field + utf8Length(key);
    if (bytes < EVENT_BYTES_MAX && i < all.length - 1) continue;
    context.mayBreak?.(bytes);
    context.emit({ type: 'keys.dropped', keys: all.slice(from, i + 1) });
    [from, bytes] = [i + 1, 0];
  }
}

/** The problem of types whose callers' own keys last less than they should. It ends with time, or when the fleet has capacity again. */
export function shortLivedKeys(
  fleet: Fleet & LimitsInForce,
  at: number,
  streamBytes = 0,
): WorkFinding | null {
  const shortage = fleet.state.keyLosses.size === 0 ? null : shortageOf(fleet, RELIEVED_PART);
  const losses = [...fleet.state.keyLosses.values()]
    .filter(({ endedAt }) => at - endedAt < KEY_LIFE_WANTED_MS)
    .filter((loss) => (loss.streamBytes === undefined ? shortage !== null : streamBytes <= loss.streamBytes));
  const [worst] = losses.sort((a, b) => b.endedAt - a.endedAt);
  if (worst === undefined) return null;
  const [whose, taken, fewer] =
    worst.type === OF_SUBMITS
      ? [OF_SUBMITS, 'new work', 'set idempotencyWindowMs to the time that they need']
      : [
          `messages to \`${worst.type}\``,
          'a new message',
          'pass a key only with messages that may be sent again',
        ];
  const others =
    losses.length === 1 ? '' : `, and those of ${counted(losses.length - 1, 'other type')} less than 3 days`;
  return {
    subject: worst.type,
    count: losses.length,
    text: `the idempotency keys of ${whose} last only ${fullDuration(roughly(at - worst.endedAt))}${others}, because the fleet is short of keys; a later repeat is taken as ${taken}`,
    remedy:
      shortage === null || worst.streamBytes !== undefined
        ? `${fewer}, or ${CAPACITY_FOR_KEYS}`
        : orRaise(fewer, shortage.setting, fleet),
  };
}

/** Rounds down to whole hours, minutes or seconds, so that the text seldom changes. */
function roughly(ms: number): number {
  const unit = [3_600_000, 60_000, 1_000].find((each) => ms >= each) ?? 1;
  return ms - (ms % unit);
}
