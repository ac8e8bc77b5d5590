/**
 * Makes the fleet `degraded` before it drops anything for space in the value stream. No margin between two thresholds can promise that,
 * since one burst may pass both. So every drop asks `allowsDrops`, which is true only once the notice has stood for a while and the
 * leader has received its own heartbeat with it. That heartbeat is where all other processes get the leader's findings.
 *
 * The notice is soft state, so a new leader gives it again before it drops anything.
 */
import type { LeaderCause } from '../../reads/findings/table.ts';
import { capacityForUse, streamShares } from '../../../domain/values/stream-capacity.ts';
import type { StreamKeeper, ValuesLeader } from './stream-keeper.ts';
import type { Uploads } from './uploads.ts';

/** How long the notice stands before the first drop, and after the stream was last short of space. */
const NOTICE_MS = 30_000;
/** The time before the first drop while the live bytes leave no space for values. Their senders retry for 15 s by default. */
const SHORT_NOTICE_MS = 5_000;
const CAUSE: LeaderCause = 'value_stream_too_small';

/** In monotonic time. */
interface Notice {
  readonly since: number;
  /** When the stream was last found short of space, and its size limit then. */
  readonly shortAt: number;
  readonly bytesMax: number;
}

export class DropNotice {
  readonly #leader: ValuesLeader;
  readonly #keeper: StreamKeeper;
  readonly #uploads: Uploads;
  #notice: Notice | null = null;

  constructor(leader: ValuesLeader, keeper: StreamKeeper, uploads: Uploads) {
    this.#leader = leader;
    this.#keeper = keeper;
    this.#uploads = uploads;
  }

  /** Gives or withdraws the notice according to the live bytes, and returns whether it stands. */
  update(): boolean {
    const [{ load }, known] = [this.#keeper, this.#notice];
    const now = this.#leader.options.clock.now();
    if (load === null) this.#notice = null;
    else if (load.liveBytes > streamShares.notice * load.bytesMax || this.#uploads.isCapacityWanted)
      this.#notice = { since: known?.since ?? now, shortAt: now, bytesMax: load.bytesMax };
    else if (known !== null && (now >= known.shortAt + NOTICE_MS || load.bytesMax > known.bytesMax))
      this.#notice = null;
    return this.#notice !== null;
  }

  /** Call in the decision that would drop. `hasRefused`: a value has just been refused for the live bytes. */
  allowsDrops(hasRefused: boolean): boolean {
    this.update();
    const { load } = this.#keeper;
    if (this.#notice === null || load === null) return false;
    const isRefusing = hasRefused || capacityForUse('payload', load).live <= 0;
    const { since } = this.#notice;
    const { clock, roster, author } = this.#leader.options;
    const own = roster.get(author.id);
    const isPublished =
      own !== undefined &&
      own.heardAt >= since &&
      own.problems?.some(({ cause }) => cause === CAUSE) === true;
    return isPublished && clock.now() >= since + (isRefusing ? SHORT_NOTICE_MS : NOTICE_MS);
  }
}
