/** Announces an agent's failure hooks and sources with its joins, and has the join repeated until the fleet can store them. */
import type { Profile } from '../../../domain/base/events.ts';
import { formatFor } from '../../../domain/base/format-table.ts';
import { supportedFormat } from '../../../domain/formats/format.ts';
import type { Settings } from '../../../domain/settings/settings.ts';
import type { JoinReply } from '../../../wire/messages/answers.ts';
import { FAILURE_HOOKS_HEADER, SOURCE_CODE_HEADER, SOURCES_HEADER } from '../../../wire/messages/headers.ts';
import type { AgentDependencies } from '../../messaging/dependencies.ts';
import { Timeout } from '../../messaging/timeout.ts';

const REPEAT_MS = 5_000;

export interface AnnouncementOptions extends Pick<AgentDependencies, 'clock' | 'log'> {
  readonly settings: Settings;
  readonly profile: () => Profile;
}

export class Announcement {
  readonly #options: AnnouncementOptions;
  readonly #repeat: Timeout;
  #hasWarned = false;

  constructor(options: AnnouncementOptions) {
    this.#options = options;
    this.#repeat = new Timeout(options.clock);
  }

  get headers(): Readonly<Record<string, string>> {
    if (!this.#isAnnouncing) return {};
    const streams = this.#options
      .profile()
      .sources?.map(({ name, stream }): [string, string] => [name, stream]);
    return {
      ...(this.#types.length > 0 && { [FAILURE_HOOKS_HEADER]: this.#types.join() }),
      ...(streams && { [SOURCES_HEADER]: new URLSearchParams(streams).toString() }),
      ...(this.#codes.length > 0 && { [SOURCE_CODE_HEADER]: new URLSearchParams(this.#codes).toString() }),
    };
  }

  /** Call when a join has been accepted. */
  answered({ hasFailureHooks, hasSources, hasSourceCode }: JoinReply, joinAgain: () => void): void {
    if (hasSourceCode !== true && this.#codes.length > 0) this.#repeat.set(REPEAT_MS, joinAgain);
    const types = hasFailureHooks === true ? [] : this.#types;
    const { sources = [] } = hasSources === true ? {} : this.#options.profile();
    if (types.length + sources.length === 0) return;
    if (this.#isAnnouncing) this.#repeat.set(REPEAT_MS, joinAgain);
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    for (const { name } of sources)
      this.#options.log.warn(
        { source: name },
        `source ${name} needs ledger format ${formatFor.sources}, and waits until then: upgrade every electable agent, and raise any formatMax`,
      );
    if (types.length > 0)
      this.#options.log.warn(
        { types },
        `onFailure needs ledger format ${formatFor.failureHooks}, and does not run until then: upgrade every electable agent, and raise any formatMax`,
      );
  }

  close(): void {
    this.#repeat.clear();
  }

  get #codes(): [string, string][] {
    const { settings, profile } = this.#options;
    const { sources = [] } = supportedFormat(settings) >= formatFor.sourceOrigins ? profile() : {};
    return sources.flatMap(({ name, code }): [string, string][] =>
      code === undefined ? [] : [[name, [code.version, ...code.subjects].join(' ')]],
    );
  }

  get #types(): string[] {
    return this.#options.profile().failureHooks?.map(({ type }) => type) ?? [];
  }

  /** An announcement raises the fleet's format, which this agent's own `formatMax` may forbid. */
  get #isAnnouncing(): boolean {
    return supportedFormat(this.#options.settings) >= formatFor.failureHooks;
  }
}
