/** The leader's two findings about the value stream: that work waits for it, and that kept data is about to be dropped for it. */
import { byteSize } from '../../../lib/byte-size.ts';
import type { LedgerEvent } from '../../../domain/base/events.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { commandText, naming, type WorkFinding } from '../../../domain/base/work-problems.ts';
import { streamShares, type StreamLoad } from '../../../domain/values/stream-capacity.ts';
import { announcedHolding } from '../../heartbeats/announcements.ts';
import type { LeaderOptions } from '../options.ts';
import type { DropNotice } from '../values/drop-notice.ts';
import type { StreamKeeper } from '../values/stream-keeper.ts';
import { StreamHolders, StreamWriters } from './stream-users.ts';
import { withStreamWaits } from './stream-waits.ts';
import { coldUseText } from '../../../domain/values/cold-needs.ts';

export interface StreamLeader {
  readonly options: LeaderOptions;
  readonly state: FleetState;
  readonly capacityWatch: { readonly queue: { readonly streamSize: number } };
  readonly values: {
    readonly keeper: StreamKeeper;
    readonly notice: DropNotice;
    readonly archive: { readonly isFull: boolean; readonly takesOnlyRuns: boolean };
  };
}

export interface StreamFindings {
  readonly blocked: WorkFinding | null;
  readonly tooSmall: WorkFinding | null;
}

export class StreamHealth {
  readonly #leader: StreamLeader;
  readonly #writers: StreamWriters;
  /** Null while the stream has space. */
  #holders: StreamHolders | null = null;

  constructor(leader: StreamLeader) {
    this.#leader = leader;
    this.#writers = new StreamWriters(leader.state, leader.options.settings.valueGraceMs);
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    this.#writers.observe(event);
  }

  /** If there are two findings, only the second names the tasks. */
  check(): StreamFindings {
    const { options, state, capacityWatch, values } = this.#leader;
    const { fleet, valueStream: stream } = options.subjects;
    const { problem, fullness, load } = values.keeper;
    const waits = { fleet, stream, state, waiting: capacityWatch.queue.streamSize };
    const full = problem === null && fullness !== null ? this.#finding(fullness, 'write less to it') : null;
    const blocked = withStreamWaits(problem ?? full, {
      ...waits,
      holdingOf: announcedHolding(options.roster),
    });
    if (values.notice.update() && load !== null) {
      const keepLess = 'keep less in it: delete tasks, or set `keepMs`, `keepHistory` or `keepOutput`';
      const text =
        shortageText(load) +
        (state.coldTasks > 0 ? coldText(state) : '') +
        (state.archivedRuns > 0 ? archiveText() : '');
      return { blocked, tooSmall: this.#withUsers(this.#finding(text, keepLess)) };
    }
    if (full !== null && blocked !== null) return { blocked: this.#withUsers(blocked), tooSmall: null };
    this.#holders = null;
    return { blocked, tooSmall: null };
  }

  #finding(text: string, otherRemedy: string): WorkFinding {
    const { valueStream: name } = this.#leader.options.subjects;
    return {
      subject: name,
      count: 1,
      text: `the value stream ${name} ${text}`,
      remedy: `enlarge it with \`nats stream edit ${name} --max-bytes\`, or ${otherRemedy}`,
    };
  }

  #withUsers(finding: WorkFinding): WorkFinding {
    const { state, options } = this.#leader;
    this.#holders ??= new StreamHolders(state, options.clock);
    const users = [this.#holders.users, this.#writers.users].filter((each) => each !== null);
    const types = users.flatMap((each) => each.types);
    const text = [finding, ...users].map((each) => each.text).join('. ');
    const details = `${commandText(options.subjects.fleet, 'storage')} shows what the largest tasks hold`;
    return { ...naming(finding, types), text, remedy: `${finding.remedy}. ${details}` };
  }
}

function percent(share: number): string {
  return `${Math.round(100 * share)} %`;
}

function coldText(state: FleetState): string {
  return `. Of that, ${coldUseText(state)}. Above ${percent(streamShares.segments)}, idle tasks stay in memory until the fleet is full`;
}

function archiveText(): string {
  const { archiveKept, withArchive } = streamShares;
  return `. Archived runs keep up to ${percent(archiveKept)} of it, and lose that as the need grows from ${percent(withArchive - archiveKept)} to ${percent(withArchive)}`;
}

/** The notice outlasts its cause for a moment, and a refused value can raise it below its share. */
function shortageText({ liveBytes, bytesMax }: StreamLoad): string {
  const need = `tasks need ${percent(liveBytes / bytesMax)} of its ${byteSize(bytesMax)}`;
  return liveBytes > streamShares.notice * bytesMax
    ? `is too small: ${need}. Ended tasks are dropped early above ${percent(streamShares.ended)} or for a refused value, and the oldest history and output above ${percent(streamShares.logs)}`
    : `was too small a moment ago, and ${need} now. Ended tasks are dropped early when it lacks space`;
}
