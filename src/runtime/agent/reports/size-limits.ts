/** The sizes that an agent's reports must keep to. They follow the fleet's settings as those change, within the limit of its own server. */
import type { Settings } from '../../../domain/settings/settings.ts';
import { SAVED_VALUE_BYTES_MAX } from '../../../domain/base/workflow-bounds.ts';

export interface SizeLimits {
  readonly changesBytesMax: number;
  /** A larger result, payload or message is uploaded. */
  readonly inlineBytesMax: number;
  /** A larger saved value is uploaded. */
  readonly savedBytesMax: number;
  /** The largest value, where the fleet takes uploads. */
  readonly largeBytesMax: number;
}

export function sizeLimitsOf(settings: Settings, bus = { payloadBytesMax: Infinity }): SizeLimits {
  const sendable = (bytes: number): number => Math.min(bytes, bus.payloadBytesMax / 2);
  return {
    /** A third of an entry, which leaves capacity for a large result and for the leader's own fields. */
    get changesBytesMax() {
      return sendable(settings.entryBytesMax) / 3;
    },
    get inlineBytesMax() {
      return sendable(settings.payloadBytesMax);
    },
    /** Where `payloadBytesMax` is the maximum, it does not apply to saved values. */
    get savedBytesMax() {
      const { valueBytesMax, payloadBytesMax } = settings;
      return Math.min(
        SAVED_VALUE_BYTES_MAX,
        valueBytesMax > payloadBytesMax ? this.inlineBytesMax : Infinity,
      );
    },
    get largeBytesMax() {
      return Math.max(settings.valueBytesMax, settings.payloadBytesMax);
    },
  };
}
