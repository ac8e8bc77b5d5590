/** The faults that an agent's proxies inject, in addition to network faults. */
import type { Direction } from '../support/tcp-proxy.ts';

export interface LinkFaults {
  /** Share of JetStream's acknowledgements that never reach the agent. */
  readonly acksSwallowed: number;
  /** The latency added to every byte. */
  readonly delayMs: number;
  /** Bandwidth of each connection. Default: unlimited. */
  readonly bytesPerSecond?: number;
  /** The share of messages to the agent that are delayed by `overtakenMs`, so that later ones overtake them. */
  readonly overtaken: number;
  readonly overtakenMs: number;
  /** Stalls traffic in this direction without closing any connection. */
  readonly stalled: Direction | 'both' | null;
}

export const noLinkFaults: LinkFaults = {
  acksSwallowed: 0,
  delayMs: 0,
  overtaken: 0,
  overtakenMs: 0,
  stalled: null,
};

/** A message to an agent's proxy process. `server` selects one link; without it, the faults apply to all. */
export interface LinkFaultsUpdate {
  readonly linkFaults: LinkFaults;
  readonly server?: string;
}

/** The arguments of an agent's proxy process. */
export interface ProxyTargets {
  readonly seed: string;
  readonly servers: readonly { readonly name: string; readonly host: string; readonly port: number }[];
}

/** The proxy process's reply once it listens: one address per server, in the same order. */
export interface ProxyAddresses {
  readonly urls: readonly string[];
}
