# The state machine of `durable`, as events and the commands that follow. README.md has the format.
- name: a step settles only through its committed record
  script:
    - expect: [start]
    - create: a
    - expect: [run a, wait]
    - attempted: a succeeded
    - expect: [commit a succeeded, resolve a]
    - end: returned
    - expect: [end returned]

- name: a replay delivers records in their order, and runs nothing
  history: [b succeeded, a succeeded]
  script:
    - expect: [start]
    - create: a
    - create: b
    - expect: [resolve b]
    - expect: [resolve a]

- name: requests are committed before code that was created with them runs
  script:
    - expect: [start]
    - create: mail
    - create: ok approval
    - expect: [commit ok waiting, run mail, wait]

- name: the start of a step with a compensation is committed first
  script:
    - expect: [start]
    - create: charge undo
    - expect: [commit charge running, run charge, wait]

- name: a step that was lost with its worker fails unless it is idempotent
  history: [charge running, hold running]
  script:
    - expect: [start]
    - create: charge undo
    - create: hold undo idempotent
    - expect: [commit charge failed, reject charge]
    - expect: [run hold, wait]

- name: it also fails if only a later deployment has made it idempotent
  history: [charge running undo]
  script:
    - expect: [start]
    - create: charge undo idempotent
    - expect: [commit charge failed, reject charge]

- name: a step in doubt is not retried by code in which it is no longer idempotent
  history: [charge running undo idempotent, charge waiting undo idempotent, charge due]
  script:
    - expect: [start]
    - create: charge undo
    - expect: [commit charge failed, reject charge]

- name: nor does such code run it again to get its result
  history: [charge failed doubt undo idempotent]
  script:
    - expect: [start]
    - create: charge undo
    - expect: [reject charge]
    - end: bug
    - expect: [commit (failure) succeeded, plan]
    - planned: [recover charge, charge]
    - expect: [end failed]

- name: a step without a record is recorded before a later one passes it
  script:
    - expect: [start]
    - create: slow
    - create: a
    - expect: [run slow, run a, wait]
    - attempted: a succeeded
    - expect: [commit a succeeded, resolve a]
    - create: nap sleep
    - expect: [commit slow due + nap waiting, wait]

- name: such a step runs after a crash
  history: [a succeeded, slow due, nap sleep waiting after=1]
  script:
    - expect: [start]
    - create: slow
    - create: a
    - expect: [resolve a]
    - create: nap sleep
    - expect: [run slow, wait]

- name: a step before a recorded one pauses the run
  history: [charge succeeded]
  script:
    - expect: [start]
    - create: fraud
    - expect: [pause]

- name: so does one beside a step that the run has gone past
  history: [a succeeded, b succeeded after=1]
  script:
    - expect: [start]
    - create: added
    - create: a
    - expect: [resolve a]
    - create: b
    - expect: [resolve b]
    - expect: [pause]

- name: so do reordered steps
  history: [a succeeded, b succeeded after=1]
  script:
    - expect: [start]
    - create: b
    - expect: [pause]

- name: so does an early return
  history: [a succeeded]
  script:
    - expect: [start]
    - end: returned
    - expect: [pause]

- name: so does another kind of step
  history: [a succeeded]
  script:
    - expect: [start]
    - create: a sleep
    - expect: [pause]

- name: a removed step lets its follower start, also beside a branch that has gone on
  removed: [nap]
  history: [nap sleep waiting, a succeeded, b succeeded after=2]
  script:
    - expect: [start]
    - create: follower
    - create: a
    - expect: [resolve a]
    - create: b
    - expect: [resolve b]
    - expect: [run follower, wait]

- name: a renamed step has its old record
  renamed: { charge: pay }
  history: [charge succeeded]
  script:
    - expect: [start]
    - create: pay
    - expect: [resolve charge]
    - create: charge
    - expect: [pause]

- name: after a retry, no new step takes the place of one whose effect may stay
  history: [charge failed, charge reset doubt target=(start)]
  script:
    - expect: [start]
    - create: pay
    - expect: [pause]

- name: after a retry, changed code starts no other step behind a repeated success
  isCodeChanged: true
  history: [a succeeded, b succeeded after=1, a reset, b reset doubt target=a, a succeeded]
  script:
    - expect: [start]
    - create: a
    - expect: [resolve a]
    - create: other
    - expect: [pause]

- name: after a retry, a new wait does not hide another step in the place of the discarded one
  isCodeChanged: true
  history: [a succeeded, b failed after=1, b reset doubt target=a, nap sleep succeeded after=1]
  script:
    - expect: [start]
    - create: a
    - expect: [resolve a]
    - create: nap sleep
    - expect: [resolve nap]
    - create: other
    - expect: [pause]

- name: after a retry, the discarded step can follow a new wait
  isCodeChanged: true
  history: [a succeeded, b failed after=1, b reset doubt target=a, nap sleep succeeded after=1]
  script:
    - expect: [start]
    - create: a
    - expect: [resolve a]
    - create: nap sleep
    - expect: [resolve nap]
    - create: b
    - expect: [run b, wait]

- name: after a retry, changed code starts no other step behind a new failure
  codeVersion: v2
  history:
    - a succeeded code=v1
    - b succeeded after=1
    - a reset
    - b reset doubt target=a
    - a failed code=v2
  script:
    - expect: [start]
    - create: a
    - expect: [reject a]
    - create: other
    - expect: [pause]

- name: after a retry, an unchanged code version does not show that a new step is no renamed one
  codeVersion: v1
  history: [a succeeded code=v1, b succeeded after=1, a reset, b reset doubt target=a, a failed]
  script:
    - expect: [start]
    - create: a
    - expect: [reject a]
    - create: other
    - expect: [pause]

- name: after a retry, a new step waits while another branch returns to its effect
  history: [a succeeded, b succeeded after=1, a reset, b reset doubt target=a]
  script:
    - expect: [start]
    - create: a
    - create: other
    - expect: [run a, wait]

- name: after a retry, the code that knew a discarded step can go on behind it
  codeVersion: v1
  history:
    - a succeeded code=v1
    - b succeeded after=1
    - c failed after=2
    - a reset
    - b reset doubt target=a
    - c reset
    - a succeeded
    - c succeeded after=7
  script:
    - expect: [start]
    - create: a
    - expect: [resolve a]
    - create: c
    - expect: [resolve c]
    - create: other
    - expect: [run other, wait]

- name: code that has gone on behind a step knew it
  codeVersion: v2
  history:
    - a succeeded code=v1
    - b succeeded after=1
    - c failed after=2 code=v2
    - a reset
    - b reset doubt target=a
    - c reset
    - a succeeded
    - c succeeded after=7
  script:
    - expect: [start]
    - create: a
    - expect: [resolve a]
    - create: c
    - expect: [resolve c]
    - create: other
    - expect: [run other, wait]

- name: code that has only set a marker did not know the discarded step
  codeVersion: v2
  history:
    - a succeeded code=v1
    - b succeeded after=1
    - c failed after=2
    - (renamed)_x succeeded code=v2
    - a reset
    - b reset doubt target=a
    - c reset
    - a succeeded
    - c succeeded after=8
  script:
    - expect: [start]
    - create: a
    - expect: [resolve a]
    - create: c
    - expect: [resolve c]
    - create: other
    - expect: [pause]

- name: code that was replaced before the discarded step did not know it
  codeVersion: v1
  history:
    - a succeeded code=v1
    - b succeeded after=1 code=v2
    - c failed after=2
    - a reset
    - b reset doubt target=a
    - c reset
    - a succeeded
    - c succeeded after=7
  script:
    - expect: [start]
    - create: a
    - expect: [resolve a]
    - create: c
    - expect: [resolve c]
    - create: other
    - expect: [pause]

- name: the start of a step under its new name is committed first
  renamed: { charge: pay }
  history: ["(renamed)_pay succeeded"]
  script:
    - expect: [start]
    - create: pay
    - expect: [commit pay running, run pay, wait]

- name: a throw cancels waits and children, lets begun work finish, and starts nothing
  script:
    - expect: [start]
    - create: bad
    - create: slow
    - create: nap sleep
    - create: child workflow
    - create: job task
    - expect: [commit nap waiting + child waiting + job waiting, run bad, run slow, wait]
    - attempted: bad failed
    - expect: [commit bad failed, reject bad]
    - create: unbegun
    - end: error
    - expect:
        - commit (unwind) succeeded
        - commit slow due + unbegun cancelled + nap cancelled + child cancelled + job cancelled unless begun
        - cancel unbegun
    - expect: [cancel nap]
    - expect: [cancel child]
    - expect: [wait]
    - attempted: slow succeeded
    - expect: [commit slow succeeded, resolve slow]
    - create: next
    - expect: [cancel next]
    - records: [job task succeeded]
    - expect: [resolve job]
    - expect: [commit (failure) succeeded, end failed]

- name: a cancel aborts running code, and only clean-up starts
  script:
    - expect: [start]
    - create: slow
    - expect: [run slow, wait]
    - records: [(stop) stop succeeded]
    - expect: [abort slow, wait]
    - attempted: slow
    - expect: [commit slow cancelled, cancel slow]
    - create: delete
    - create: unlock cleanup
    - expect: [cancel delete]
    - expect: [run unlock, wait]
    - attempted: unlock succeeded
    - expect: [commit unlock succeeded, resolve unlock]
    - end: stop
    - expect: [commit (failure) succeeded, end stopped]

- name: a bug after a result that an operator has given pauses the run
  history: [charge failed, charge reset, charge succeeded, (failure) reset]
  script:
    - expect: [start]
    - create: charge
    - expect: [resolve charge]
    - end: bug
    - expect: [pause]

- name: it fails the run once a step has followed that result
  history: [charge failed, charge reset, charge succeeded, (failure) reset, ship succeeded after=3]
  script:
    - expect: [start]
    - create: charge
    - expect: [resolve charge]
    - create: ship
    - expect: [resolve ship]
    - end: bug
    - expect: [commit (failure) succeeded, end failed]

- name: a bug in changed code pauses a run that has steps to undo
  isCodeChanged: true
  history: [charge succeeded]
  script:
    - expect: [start]
    - create: charge undo
    - expect: [resolve charge]
    - end: bug
    - expect: [pause]

- name: in the same code it fails the run, and the plan of the server is carried out
  history: [hold succeeded undo, charge failed doubt undo idempotent after=1]
  script:
    - expect: [start]
    - create: hold undo
    - expect: [resolve hold]
    - create: charge undo idempotent
    - expect: [reject charge]
    - end: bug
    - expect: [commit (failure) succeeded, plan]
    - planned: [recover charge, charge, hold]
    - expect: [recover charge, commit charge.recover running, run charge.recover, wait]
    - attempted: charge.recover failed
    - expect:
        - commit charge.recover failed
        - compensate hold
        - commit hold.compensate running
        - run hold.compensate
        - wait
    - attempted: hold.compensate succeeded
    - expect: [commit hold.compensate succeeded, end failed]

- name: a signal that reaches the loser of a race goes back before the next wait starts
  history:
    [signal:a signal waiting, nap sleep waiting, nap sleep succeeded, signal:a signal succeeded]
  script:
    - expect: [start]
    - create: signal:a signal
    - create: nap sleep
    - expect: [resolve nap]
    - race: first signal:a
    - create: signal:a signal
    - expect: [cancel signal:a]
    - expect: [commit first succeeded returning a + signal:a~2 waiting, resolve first]

- name: a second wait for one signal fails the run
  script:
    - expect: [start]
    - create: signal:a signal
    - create: signal:a signal
    - expect:
        - commit (unwind) succeeded
        - commit signal:a cancelled + signal:a~2 cancelled
        - cancel signal:a
    - expect: [cancel signal:a~2]
    - expect: [commit (failure) succeeded, end failed]

- name: so does one after a signal that came to a wait which the function had gone past
  history:
    - signal:a signal waiting
    - nap sleep succeeded
    - remind running after=2
    - signal:a signal succeeded
    - remind succeeded after=2
  script:
    - expect: [start]
    - create: signal:a signal
    - create: nap sleep
    - expect: [resolve nap]
    - create: remind
    - expect: [resolve signal:a]
    - expect: [resolve remind]
    - create: signal:a signal
    - expect: [commit (unwind) succeeded, commit signal:a~2 cancelled, cancel signal:a~2]

- name: a failure that the function has not awaited fails the run
  history: [mail failed]
  script:
    - expect: [start]
    - create: mail unawaited
    - end: returned
    - expect: [reject mail]
    - expect: [commit (failure) succeeded, end failed]

- name: a function that returns waits for its steps, and leaves its waits behind
  script:
    - expect: [start]
    - create: mail
    - create: signal:a signal unawaited
    - end: returned
    - expect: [commit signal:a waiting, run mail, wait]
    - attempted: mail succeeded
    - expect: [commit mail succeeded, resolve mail]
    - expect: [end returned unread signal:a]

- name: code that does not ask for a patch of its run pauses
  history: ["(patch)_early succeeded", a succeeded]
  script:
    - expect: [start]
    - create: a
    - expect: [resolve a]
    - create: b
    - expect: [pause]

- name: unless it declares that the new path is the only one
  history: ["(patch)_early succeeded", a succeeded]
  removed: ["(patch) early"]
  script:
    - expect: [start]
    - create: a
    - expect: [resolve a]
    - create: b
    - expect: [run b, wait]

- name: the step after a removed one is refused if a stop has refused it before
  history: [gone running, (stop) stop succeeded, gone succeeded, unlock succeeded after=3]
  removed: [gone]
  script:
    - expect: [start]
    - create: next
    - expect: [cancel next]
    - create: unlock cleanup
    - expect: [resolve unlock]

- name: a signal that comes after continueAsNew is not delivered
  script:
    - expect: [start]
    - create: slow
    - create: signal:say signal
    - end: continued
    - expect: [commit signal:say waiting, run slow, wait]
    - records: [signal:say signal succeeded]
    - expect: [wait]
    - attempted: slow succeeded
    - expect: [commit slow succeeded, resolve slow]
    - expect: [end continued unread signal:say]

- name: a later step may be the removed one of its name, moved
  history: [pay succeeded, a succeeded after=1]
  removed: [pay]
  script:
    - expect: [start]
    - create: a
    - expect: [resolve a]
    - create: pay
    - expect: [pause]

- name: a later approval does not continue a removed one
  history: [ok approval waiting, a succeeded]
  removed: [ok]
  script:
    - expect: [start]
    - create: a
    - expect: [resolve a]
    - create: ok approval
    - expect: [commit (reused) ok~2 succeeded + ok~2 waiting, wait]

- name: a step in the very place of a removed one of its name pauses the run
  history: [pay succeeded]
  removed: [pay]
  script:
    - expect: [start]
    - create: pay
    - expect: [pause]

- name: so does one that starts beside the follower of the removed one
  history: [pay succeeded, a succeeded after=1]
  removed: [pay]
  script:
    - expect: [start]
    - create: pay
    - create: a
    - expect: [pause]

- name: so does one that would get the key of a discarded one
  history: [pay succeeded, pay reset doubt target=(start)]
  removed: [pay]
  script:
    - expect: [start]
    - create: pay
    - expect: [pause]

- name: a retry repeats a step that has begun under the declaration
  history: ["(reused)_pay succeeded", pay failed, pay reset doubt target=(start)]
  removed: [pay]
  script:
    - expect: [start]
    - create: pay
    - expect: [run pay, wait]

- name: after a rollback, the removed step does not get its key
  history: ["(reused)_pay succeeded", pay failed, pay reset doubt target=(start)]
  script:
    - expect: [start]
    - create: pay
    - expect: [pause]

- name: nor does the remaining step run again under its earlier number
  history: ["(reused)_pay succeeded", pay succeeded]
  script:
    - expect: [start]
    - create: pay
    - expect: [resolve pay]
    - create: pay
    - expect: [pause]

- name: a renamed step does not get the key of another that had its new name
  history: [a succeeded, b failed after=1, a reset doubt target=(start), b reset doubt target=a]
  renamed: { a: b }
  script:
    - expect: [start]
    - create: b
    - expect: [pause]

- name: a compensation that a deployment has added is recorded before the plan
  history: [hold succeeded]
  script:
    - expect: [start]
    - create: hold undo
    - expect: [resolve hold]
    - end: error
    - expect: [commit (undoable) hold succeeded, commit (failure) succeeded, plan]

- name: a late failure of an awaited step only gives a warning
  history: [mail failed]
  script:
    - expect: [start]
    - create: mail
    - end: returned
    - expect: [reject mail]
    - expect: [end returned with a warning]

- name: unless it reaches a branch that nothing awaits
  history: [mail failed]
  script:
    - expect: [start]
    - create: mail
    - end: returned
    - expect: [reject mail]
    - unhandled: mail
    - expect: [commit (failure) succeeded, end failed]

- name: or the run has already failed for it
  history: [mail failed, (failure) failure succeeded after=1]
  script:
    - expect: [start]
    - create: mail
    - end: returned
    - expect: [reject mail]
    - expect: [end failed]

- name: an early failure in a branch that nothing awaits fails the run when the function returns
  script:
    - expect: [start]
    - create: mail
    - expect: [run mail, wait]
    - attempted: mail failed
    - expect: [commit mail failed, reject mail]
    - end: returned
    - unhandled: mail
    - expect: [commit (failure) succeeded, end failed]

- name: but not if the function awaits that branch before it returns
  history: [mail failed watched, ship succeeded after=1]
  script:
    - expect: [start]
    - create: mail
    - expect: [reject mail]
    - unhandled: mail
    - create: ship
    - expect: [resolve ship]
    - end: returned
    - expect: [end returned]

- name: nor in a run that began without that rule
  history: [mail failed]
  script:
    - expect: [start]
    - create: mail
    - expect: [reject mail]
    - create: ship
    - expect: [run ship, wait]
    - attempted: ship succeeded
    - expect: [commit ship succeeded, resolve ship]
    - end: returned
    - unhandled: mail
    - expect: [end returned]
