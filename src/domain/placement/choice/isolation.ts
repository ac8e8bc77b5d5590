/**
 * A task that must run alone (`running-alone.ts`) gets an idle agent. If there is none, it reserves a busy agent, which gets no other work
 * until it has emptied and run the task. Only one agent is emptied at a time, and at most half of the multi-slot agents are reserved.
 */
import type { AgentId } from '../../base/ids.ts';
import { slotsBesideDaemons, type Member } from '../../base/state.ts';
import type { QuietAgent } from './free-agent.ts';
import { totalSlots } from '../../base/slots.ts';

export class Isolation {
  /** Reserved agents that are still running other tasks. */
  readonly emptied = new Set<AgentId>();
  /** Multi-slot agents that accept new tasks. */
  readonly #wide = new Set<AgentId>();
  /** Multi-slot agents reserved for a task that must run alone. */
  readonly #apart = new Set<AgentId>();
  readonly #onReleased: () => void;

  constructor(onReleased: () => void) {
    this.#onReleased = onReleased;
  }

  update(id: AgentId, member: Member | undefined, isOpen: boolean): void {
    const isWide = member !== undefined && totalSlots(member.profile) > 1;
    if (isWide && isOpen) this.#wide.add(id);
    else this.#wide.delete(id);
    if (isWide && member.apart !== null) this.#apart.add(id);
    else if (this.#apart.delete(id)) this.#onReleased();
    if (member !== undefined && member.apart !== null && slotsBesideDaemons(member) > 1) this.emptied.add(id);
    else this.emptied.delete(id);
  }

  mayReserve({ hasOneSlot, used }: QuietAgent): boolean {
    if (hasOneSlot) return true;
    return this.#apart.size < Math.max(1, this.#wide.size >> 1) && (used === 0 || this.emptied.size === 0);
  }
}
