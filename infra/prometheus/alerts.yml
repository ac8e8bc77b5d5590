# Alerts for a fleet. Every HTTP server exports the same fleet metrics, so rules take the maximum over the servers of a
# job; give each fleet a job of its own.
# Each `runbook` is the section of the manual that says what to do. The package has the manual in its folder docs.
# Names and labels are those of docs/reference/metrics.md; a test holds them to it.
groups:
  - name: conclave-fleet
    rules:
      - alert: ConclaveNoLeader
        expr: max by (job) (conclave_has_leader) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          runbook: docs/guides/troubleshooting.md#nobody-leads
          summary: Nobody leads the fleet.
          description: Tasks are kept, none is assigned. Is an electable agent running, and does its log name an error?
      - alert: ConclaveElectionsFlap
        expr: max by (job) (increase(conclave_elections_total[10m])) > 5
        labels: { severity: warning }
        annotations:
          runbook: docs/guides/troubleshooting.md#the-leader-keeps-changing
          summary: More than five elections in ten minutes.
          description: Leaders lose their connection or stall. Look at their event-loop lag and at the broker.
      - alert: ConclaveAgentSuspect
        expr: max by (job) (conclave_agents{state="suspect"}) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          runbook: docs/guides/troubleshooting.md#a-running-agent-is-declared-dead
          summary: An agent has not been heard of for a while.
          description: It is still a member, and keeps its tasks. It is stalled, or cut off.
      - alert: ConclaveAgentsDied
        expr: max by (job) (increase(conclave_agent_deaths_total[10m])) > 0
        labels: { severity: warning }
        annotations:
          runbook: docs/guides/troubleshooting.md#a-running-agent-is-declared-dead
          summary: An agent was found dead.
          description: Its tasks went to others. See conclave_recovery_seconds for how long that took.
      - alert: ConclaveTaskWaitsLong
        expr: max by (job) (conclave_task_oldest_ready_seconds) > 600
        for: 1m
        labels: { severity: warning }
        annotations:
          runbook: docs/guides/troubleshooting.md#a-task-is-stuck
          summary: A task that no pause or limit holds has waited for more than ten minutes.
          description: Every slot is taken, or no agent has what it needs; the status lists what is missing.
      - alert: ConclaveTasksFail
        expr: max by (job) (rate(conclave_tasks_failed_total[10m])) > 0.1 * (max by (job) (rate(conclave_tasks_completed_total[10m])) + max by (job) (rate(conclave_tasks_failed_total[10m])))
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook: docs/guides/troubleshooting.md#failures-by-cause
          summary: More than a tenth of the tasks fail for good.
      - alert: ConclaveTypeFails
        expr: max by (job, type) (conclave_type_failed_ratio) > 0.25 and max by (job, type) (conclave_type_failed_tasks) >= 5
        for: 2m
        labels: { severity: warning }
        annotations:
          runbook: docs/guides/troubleshooting.md#failures-by-cause
          summary: More than a quarter of the tasks of one type fail.
          description: The label `type` names it. `conclave failures --since 1h` lists the causes.
      # The second half is for a method whose first call is rejected, which increase() does not see.
      - alert: ConclaveUnawaitedCallsRejected
        expr: max by (job, type, method) (increase(conclave_actor_calls_rejected_total{awaited="false"}[15m])) > 0 or max by (job, type, method, version) (conclave_actor_calls_rejected_total{awaited="false"}) > 0 unless max by (job, type, method, version) (max_over_time(conclave_actor_calls_total[1h] offset 15m))
        labels: { severity: warning }
        annotations:
          runbook: docs/guides/troubleshooting.md#rejected-calls
          summary: An actor has rejected a one-way call or a reminder, so no caller has seen the error.
          description: The labels name the type and the method. `conclave failures --since 1h` has the error. The call is not repeated.
      - alert: ConclaveAppendsSlow
        expr: max by (job, agent) (histogram_quantile(0.99, sum by (job, instance, agent, le) (rate(conclave_ledger_append_seconds_bucket[5m])))) > 0.5
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook: docs/guides/troubleshooting.md#everything-is-slow
          summary: One append in a hundred takes longer than half a second.
          description: Every answer waits for one. Look at the broker's disk, and at the network between its replicas.
      - alert: ConclaveWorkNotDone
        expr: max by (job, cause) (conclave_work_problems{cause!~"excluded_agents|stalled_daemons|failing_schedules|skipping_schedules|value_stream_too_small|missing_replicas|diverged_tasks|short_lived_keys|short_lived_names|unfinished_cleanups|unfinished_hooks|unfinished_calls"}) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          runbook: docs/reference/health.md#when-work-does-not-get-done
          summary: Agents are alive, but work does not get done.
          description: The label `cause` says why. `conclave status` names the agent or the task type, and the remedy.
      - alert: ConclaveAgentExcluded
        expr: max by (job, agent) (conclave_agent_excluded_types) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          runbook: docs/guides/place-work.md#broken-agents
          summary: An agent keeps failing the tasks of a type, and is excluded from it.
          description: Repair or restart the agent that the label names. `conclave status` and the leader's log have the type and the error.
      - alert: ConclaveDaemonsDown
        expr: max by (job) (max_over_time(conclave_work_problems{cause="stalled_daemons"}[2m])) > 0
        labels: { severity: warning }
        annotations:
          runbook: docs/guides/place-work.md#daemons
          summary: A daemon has not run for a minute, or keeps failing.
          description: The value is the number of such daemons. `conclave status` names the one that has been down longest, and the cause.
      - alert: ConclaveWorkUnfinished
        expr: max by (job, cause) (conclave_work_problems{cause=~"unfinished_cleanups|unfinished_hooks|unfinished_calls"}) > 0
        labels: { severity: warning }
        annotations:
          runbook: docs/guides/cancellation.md#unfinished-runs
          summary: A cleanup, a failure hook or an actor's call was given up half-way, and nothing will try it again.
          description: Finish or undo its work by hand, even after this alert has ended. The leader's log names each task.
      - alert: ConclaveTasksDiverged
        expr: max by (job, type) (conclave_tasks_diverged) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          runbook: docs/guides/troubleshooting.md#a-task-has-diverged
          summary: Tasks cannot follow the deployed code, and wait for other code.
          description: Roll back or fix the type that the label names. `conclave tasks --diverged` shows where each task left its records.
      - alert: ConclaveValueStreamTooSmall
        expr: max by (job) (conclave_work_problems{cause="value_stream_too_small"}) > 0
        labels: { severity: warning }
        annotations:
          runbook: docs/guides/large-values.md#the-size-of-the-stream
          summary: Ended tasks, history and output are about to be dropped early, or are being dropped.
          description: Enlarge the value stream. `conclave status` names the tasks that hold and write most.
      - alert: ConclaveKeysShortLived
        expr: max by (job) (conclave_work_problems{cause="short_lived_keys"}) > 0
        labels: { severity: warning }
        annotations:
          runbook: docs/reference/limits.md#archived-keys
          summary: Idempotency keys last less than three days, so a late repeat of a call runs again.
          description: The fleet is short of keys. `conclave status` names the type, and the remedy.
      - alert: ConclaveNamesShortLived
        expr: max by (job) (conclave_work_problems{cause="short_lived_names"}) > 0
        labels: { severity: warning }
        annotations:
          runbook: docs/reference/limits.md#names-with-once
          summary: Runs with `once` are kept for less than three days, so a late repeat of a name runs again.
          description: A limit drops ended runs before their age. `conclave status` names the type, the limit and the remedy.
      - alert: ConclaveReplicaMissing
        expr: max by (job) (conclave_work_problems{cause="missing_replicas"}) > 0
        labels: { severity: warning }
        annotations:
          runbook: docs/guides/deploy.md#replace-a-server
          summary: A stream has lacked a replica for a minute.
          description: The loss of another NATS server may stop the fleet. `conclave status` names the server and the remedy.
      - alert: ConclaveScheduleNotDone
        expr: max by (job, schedule) (conclave_schedule_degraded) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          runbook: docs/guides/schedules.md#when-a-tick-does-not-run
          summary: The runs of a schedule keep failing, or its ticks keep being skipped.
          description: The label `schedule` names it. `conclave status` gives the cause and the remedy.
      - alert: ConclaveNearlyFull
        expr: max by (job, setting) (conclave_capacity_used_ratio) > 0.9
        for: 1m
        labels: { severity: warning }
        annotations:
          runbook: docs/reference/limits.md#a-full-fleet
          summary: The fleet is nearly full, and will soon refuse new work.
          description: The label `setting` names the limit. `conclave doctor` gives the remedy.
      - alert: ConclaveFull
        expr: max by (job) (conclave_capacity_waiting_tasks) > 0
        for: 10m
        labels: { severity: critical }
        annotations:
          runbook: docs/reference/limits.md#a-full-fleet
          summary: Tasks have been waiting for capacity for ten minutes.
          description: The fleet is full. Answer or cancel open tasks; `conclave status` shows how full it is.
      - alert: ConclaveUnhealthy
        expr: max by (job) (conclave_fleet_health{health="unhealthy"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          runbook: docs/reference/health.md#health
          summary: The fleet is unhealthy.
          description: GET /coordination/status gives the reasons.
  - name: conclave-server
    rules:
      # The other alerts cannot fire without metrics; these two detect that case.
      - alert: ConclaveServerDown
        expr: up{job=~".*conclave.*"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          runbook: docs/guides/troubleshooting.md#an-http-server-is-down-or-behind
          summary: An HTTP server does not answer.
          description: Agents go on without it. While no other answers either, none of the other alerts can fire.
      - alert: ConclaveNothingTold
        expr: absent(conclave_has_leader)
        for: 5m
        labels: { severity: critical }
        annotations:
          runbook: docs/guides/troubleshooting.md#an-http-server-is-down-or-behind
          summary: No server tells how a fleet is.
          description: None runs, none has read the ledger, or Prometheus is not told where they are.
      - alert: ConclaveHttpErrors
        expr: sum by (instance) (rate(conclave_http_requests_total{status="5xx"}[5m])) > 0.05 * sum by (instance) (rate(conclave_http_requests_total[5m]))
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook: docs/guides/troubleshooting.md#an-http-server-is-down-or-behind
          summary: More than one request in twenty ends with a 5xx.
      - alert: ConclaveServerBehind
        expr: max by (job) (conclave_ledger_sequence) - min by (job) (conclave_ledger_sequence) > 1000
        for: 1m
        labels: { severity: warning }
        annotations:
          runbook: docs/guides/troubleshooting.md#an-http-server-is-down-or-behind
          summary: A server is a thousand entries behind another.
      - alert: ConclaveServerNotCaughtUp
        expr: min by (instance) (conclave_ledger_caught_up) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook: docs/guides/troubleshooting.md#an-http-server-is-down-or-behind
          summary: A server has not read the ledger for five minutes.
      - alert: ConclaveServerStalls
        expr: max by (instance) (conclave_process_loop_lag_seconds{quantile="0.99"}) > 0.25
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook: docs/guides/troubleshooting.md#an-http-server-is-down-or-behind
          summary: The event loop of a server is late by more than a quarter of a second.
