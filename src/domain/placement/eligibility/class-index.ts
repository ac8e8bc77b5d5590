/** The class of each agent, and the classes that match a queue. */
import { KeyedHeap } from '../../../lib/heap.ts';
import { fullRolesOf } from '../../base/actor-tasks.ts';
import type { AgentId } from '../../base/ids.ts';
import type { FleetState, Member } from '../../base/state.ts';
import { codeIn } from '../../versions/versions.ts';
import { abilityOf, canTake, classKeyOf, presentAbilities, type PresentAbility } from './ability.ts';
import { close, takesNow, type AgentClass } from './agent-class.ts';
import { RECEIVABLE_BYTES } from './message-size.ts';
import { codesToAvoid } from './other-code.ts';
import type { PlacementOptions } from '../placement-options.ts';
import { withPreferredVersion } from './preferred-versions.ts';
import type { QueueNeeds } from '../order/queues.ts';
import { isForRetired } from './retirement.ts';
import { isQuieter, isLessLoaded } from '../choice/free-agent.ts';

export class ClassIndex {
  readonly #state: FleetState;
  readonly #options: PlacementOptions;
  readonly #classes = new Map<string, AgentClass>();
  readonly #classOf = new Map<AgentId, AgentClass>();
  readonly #matching = new Map<string, readonly AgentClass[]>();
  /** Computed only for tasks whose agent depends on which others are present, and again after any agent has changed. */
  #present: readonly PresentAbility[] | null = null;
  readonly #abilities = (): readonly PresentAbility[] =>
    (this.#present ??= presentAbilities(this.#state, this.#options));

  constructor(state: FleetState, options: PlacementOptions) {
    this.#state = state;
    this.#options = options;
  }

  of(id: AgentId): AgentClass | undefined {
    return this.#classOf.get(id);
  }

  /** Moves the agent to its current class and returns that class, or forgets the agent if it is no member. The caller enters its free slots. */
  update(id: AgentId, member: Member | undefined): AgentClass | undefined {
    this.#present = null;
    const now = member === undefined ? undefined : this.#classFor(member);
    const before = this.#classOf.get(id);
    if (before !== undefined && before !== now) close(before, id);
    if (now === undefined) this.#classOf.delete(id);
    else this.#classOf.set(id, now);
    return now;
  }

  /** Whether the agent could take such tasks if it had a free slot. */
  isAble(id: AgentId, wanted: QueueNeeds): boolean {
    const { requirement } = this.#currentNeeds(wanted);
    const ability = this.#classOf.get(id)?.ability;
    if (ability === undefined || !canTake(ability, requirement)) return false;
    if (ability.isRetired !== true && requirement.decliners === undefined) return true;
    if (ability.isRetired === true && !isForRetired(this.#state, requirement, this.#abilities()))
      return false;
    return !codesToAvoid(requirement, this.#abilities()).has(codeIn(ability.versions, requirement.type));
  }

  /** The classes that may get such tasks now. */
  matching(wanted: QueueNeeds): readonly AgentClass[] {
    const queue = this.#currentNeeds(wanted);
    const able = this.#ableClasses(queue);
    if (queue.requirement.continuesVersion !== true || !able.some(hasRetiredCapacity)) return able;
    if (isForRetired(this.#state, queue.requirement, this.#abilities())) return able;
    return able.filter(({ ability }) => ability.isRetired !== true);
  }

  #currentNeeds(wanted: QueueNeeds): QueueNeeds {
    const requirement = withPreferredVersion(this.#state, wanted.requirement, this.#abilities);
    if (requirement === null) return wanted;
    return {
      ...wanted,
      requirement,
      signature: `${wanted.signature}>preferred${requirement.sourceVersion ?? ''}`,
    };
  }

  #ableClasses(queue: QueueNeeds): readonly AgentClass[] {
    if (queue.requirement.decliners !== undefined) return this.#classesWithOtherCode(queue);
    let matching = this.#matching.get(queue.signature);
    if (matching === undefined) {
      matching = [...this.#classes.values()].filter((each) => takesNow(each, queue.requirement));
      this.#matching.set(queue.signature, matching);
    }
    return matching;
  }

  #classesWithOtherCode({ requirement }: QueueNeeds): readonly AgentClass[] {
    const avoided = codesToAvoid(requirement, this.#abilities());
    return [...this.#classes.values()].filter(
      (each) => takesNow(each, requirement) && !avoided.has(codeIn(each.ability.versions, requirement.type)),
    );
  }

  #classFor(member: Member): AgentClass {
    const { profile } = member;
    const { maxPayloadOf, featuresOf, versionsOf } = this.#options;
    const maxPayload = maxPayloadOf === undefined ? Infinity : (maxPayloadOf(member) ?? RECEIVABLE_BYTES);
    const announced = featuresOf?.(member);
    const isUnheard = announced === null;
    const features = isUnheard ? [] : announced;
    const versions = versionsOf === undefined ? undefined : (versionsOf(member) ?? []);
    const holding = this.#options.holdingOf?.(member);
    const fullRoles = fullRolesOf(member);
    const key = `${classKeyOf(profile, { maxPayload, features, versions, holding })}|${fullRoles.join()}|${isUnheard}`;
    let found = this.#classes.get(key);
    if (found === undefined) {
      found = {
        ability: { ...abilityOf(profile), maxPayload, features, versions, holding },
        isUnheard,
        fullRoles,
        capacities: new KeyedHeap(isLessLoaded),
        quiet: new KeyedHeap(isQuieter),
        unsorted: new Map(),
      };
      this.#classes.set(key, found);
      this.#matching.clear();
    }
    return found;
  }
}

function hasRetiredCapacity({ ability, capacities }: AgentClass): boolean {
  return ability.isRetired === true && capacities.peek() !== undefined;
}
