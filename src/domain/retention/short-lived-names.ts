/**
 * The problem of runs with `once` that lose their names while a repeat is still likely, because the archive cannot take or keep them.
 * It is the leader's soft state, so it needs no ledger
 * format. A new leader finds it again with its first such drop.
 */
import { counted } from '../../lib/counted.ts';
import { duration, HOUR_MS } from '../../lib/duration.ts';
import type { OnceNames } from '../base/decision.ts';
import type { WorkFinding } from '../base/work-problems.ts';
import { orRaise, type LimitsInForce } from '../capacity/remedies.ts';
import { KEY_LIFE_WANTED_MS } from '../keys/keys-model.ts';
import type { Settings } from '../settings/settings.ts';

/** How long the problem outlasts a drop. A batch is at most a twentieth of a limit, so a steady load drops the next one before that. */
const SHOWN_MS = 4 * HOUR_MS;
/** Bounds the table of types. */
const TYPES_MAX = 1_000;

interface Loss {
  readonly type: string;
  readonly limit: keyof Settings;
  /** Ledger time of the drop, and the age of the run then. */
  readonly at: number;
  readonly keptMs: number;
}

export class ShortLivedNames implements OnceNames {
  /** The latest loss of each type. */
  readonly #losses = new Map<string, Loss>();

  dropped(
    { type, endedAt }: { readonly type: string; readonly endedAt: number },
    limit: keyof Settings,
    at: number,
  ): void {
    const keptMs = at - endedAt;
    if (keptMs >= KEY_LIFE_WANTED_MS) return;
    if (this.#losses.size < TYPES_MAX || this.#losses.has(type))
      this.#losses.set(type, { type, limit, at, keptMs });
  }

  check(limits: LimitsInForce, at: number): WorkFinding | null {
    for (const loss of this.#losses.values()) if (loss.at + SHOWN_MS <= at) this.#losses.delete(loss.type);
    const [worst, ...others] = [...this.#losses.values()].sort((a, b) => a.keptMs - b.keptMs);
    if (worst === undefined) return null;
    const { type, limit, keptMs } = worst;
    const isOfStream = limit === 'valueStreamBytesMax';
    const also =
      others.length === 0 ? '' : `, and those of ${counted(others.length, 'other type')} less than 3 days`;
    const keepLess = 'set a shorter keepMs on the runs that need not last';
    return {
      subject: type,
      count: others.length + 1,
      text: `ended runs of \`${type}\` with \`once\` are kept for only ${duration(keptMs)}${also}, because of ${isOfStream ? 'the size of the value stream' : limit}; a later repeat of a name runs again`,
      remedy: isOfStream
        ? `${keepLess}, or enlarge the value stream with \`nats stream edit\``
        : orRaise(keepLess, limit, limits) +
          (limit === 'endedRunsMax' ? ', which also counts archived runs if it is set' : ''),
    };
  }
}
