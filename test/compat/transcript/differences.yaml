# Deliberate changes of released behaviour. See README.md.

- reason: The format version reports what the cluster stores, and each release stores new fields.
  upgrading: the leader raises the cluster's format version
  differences:
    - 1-init | tsctl cluster info -o json | .output[0].formatVersion was 3, is 7 | 105f4fcf
    - 1-init | tsctl cluster info -o json | .output[0].formatVersion was 4, is 7 | b18d9c5f
    - 1-init | tsctl cluster info -o json | .output[0].formatVersion was 5, is 7 | 0bbc13b6
    - 1-init | tsctl cluster info -o json | .output[0].formatVersion was 6, is 7 | 8c7f2b826

- reason: 0.2.0 downgraded the application where Swarm and 0.1.0 undo the scale.
  upgrading: If you update the service and then scale it, a rollback undoes only the scaling.
  differences:
    - 2-life-of-a-service | state web (2) | .output[0] was "web 2 [\"RELEASE=1\"]", is "web 1 [\"RELEASE=3\"]" | 105f4fcf
    - 2-scale-swarm | state swarm_app | .output[0] was "swarm_app 2 [\"RELEASE=1\"]", is "swarm_app 1 [\"RELEASE=2\"]" | 105f4fcf
    - 2-scale-swarm | state swarm_app (2) | .output[0] was "swarm_app 2 [\"RELEASE=3\"]", is "swarm_app 1 [\"RELEASE=4\"]" | 105f4fcf

- reason: 0.2.0 reported success for a stack that was down.
  upgrading: It exits with 5 while an unchanged service has no running task.
  differences:
    - 2-deploy-down | tsctl stack deploy --timeout 3s -c app.yaml -c gated.yaml down | .exit was 0, is 5 | 105f4fcf
    - 2-deploy-down | tsctl stack deploy -o json --timeout 3s -c app.yaml -c gated.yaml down | .exit was 0, is 5 | 105f4fcf
    - 2-deploy-down | tsctl stack deploy -o json --timeout 3s -c app.yaml -c gated.yaml down | .output.outcome was "unchanged", is "failed" | 105f4fcf
    - 2-deploy-down | tsctl stack deploy -o json --timeout 3s -c app.yaml -c gated.yaml down | .output.exitCode was 0, is 5 | 105f4fcf
    - 2-deploy-down | tsctl stack deploy -o json --timeout 3s -c app.yaml -c gated.yaml down | .output.error was null, is "<text>" | 105f4fcf
    - 2-deploy-down | RELEASE=2 tsctl stack deploy --rollback-on-failure -c app.yaml -c gated.yaml down | .exit was 0, is 5 | 105f4fcf

- reason: A rollback cannot repair a service that the deploy did not change, and would undo a good update.
  upgrading: no longer causes a rollback or a failed revision
  differences:
    - 2-deploy-down | tsctl stack deploy -o json --timeout 3s -c app.yaml -c gated.yaml down | .output.revision was 2, is 1 | dd273dc
    - 2-deploy-down | RELEASE=2 tsctl stack deploy --rollback-on-failure -c app.yaml -c gated.yaml down | .exit was 7, is 5 | dd273dc
    - 2-deploy-down | state down_app | .output[0] was "down_app 1 [\"RELEASE=1\"]", is "down_app 1 [\"RELEASE=2\"]" | dd273dc

- reason: 0.2.0 broke scripts that use a service or the revision after a detached deploy.
  upgrading: When `--detach` returns, every service exists and `revision` is a number.
  differences:
    - 2-deploy-detached | names service later_ | .output was ["later_db"], is ["later_app","later_db"] | 105f4fcf
    - 2-deploy-detached | state later_app | .exit was 3, is 0 | 105f4fcf
    - 2-deploy-detached | state later_app | .output was [], is ["later_app 1 [\"RELEASE=1\"]"] | 105f4fcf
    - 2-deploy-detached | tsctl stack deploy -d -o json -c app.yaml -c ordered.yaml sent | .output.revision was null, is 1 | 105f4fcf
    - 2-deploy-detached | names service sent_ | .output was ["sent_db"], is ["sent_app","sent_db"] | 105f4fcf
    - 2-deploy-detached | tsctl stack history --format '{{.Revision}} {{.Status}}' sent | .output was [], is ["1 unverified"] | 105f4fcf

- reason: 0.2.0 contradicted both its manual and 0.1.0.
  upgrading: A rejected deploy has the outcome `failed` instead of `error`.
  differences:
    - 2-deploy-rejected | PORT=8200 tsctl stack deploy -o json -c app.yaml -c port.yaml taker | .output.outcome was "error", is "failed" | 105f4fcf
    - 2-deploy-rejected | tsctl stack deploy -o json -c app.yaml -c global.yaml holder | .output.outcome was "error", is "failed" | 105f4fcf
    - 2-deploy-rejected | tsctl stack deploy -o json -c app.yaml -c external.yaml outsider | .output.outcome was "error", is "failed" | 105f4fcf

- reason: 0.1.0 ignored depends_on in a detached deploy, so an application could start before its migration.
  upgrading: With `--detach`, tasks wait for their `depends_on`.
  differences:
    - 2-deploy-detached | running later_app 0 | .exit was 1, is 0 | dd273dc

- reason: As in Compose, a slow first start is not killed, so only the timeout can end the deploy.
  upgrading: the deploy times out and exits with 5 instead of 1
  differences:
    - 2-deploy-failures | tsctl stack deploy --timeout 45s -c app.yaml -c unhealthy.yaml sick | .exit was 1, is 5 | c87447e dd273dc

- reason: A plan that the cluster would reject is a wrong result.
  upgrading: a port in use exits with 1 instead of 0
  differences:
    - 2-deploy-rejected | PORT=8200 tsctl stack diff -o json -c app.yaml -c port.yaml taker | .exit was 0, is 1 | dd273dc
    - 2-deploy-rejected | PORT=8200 tsctl stack diff -o json -c app.yaml -c port.yaml taker | .output.outcome was "changed", is "error" | dd273dc
    - 2-deploy-rejected | PORT=8200 tsctl stack diff -o json -c app.yaml -c port.yaml taker | .output.exitCode was 0, is 1 | dd273dc
    - 2-deploy-rejected | PORT=8200 tsctl stack diff -o json -c app.yaml -c port.yaml taker | .output.error was null, is "<text>" | dd273dc
    - 2-deploy-rejected | PORT=8200 tsctl stack deploy --dry-run -c app.yaml -c port.yaml taker | .exit was 0, is 1 | dd273dc

- reason: The leader rejects the deploy before it changes anything, so there is nothing to record.
  upgrading: A rejected deploy records no revision.
  differences:
    - 2-deploy-rejected | tsctl stack deploy -o json -c app.yaml -c global.yaml holder | .output.revision was 2, is null | dd273dc

- reason: Scaling must not displace the last working release as the target of a rollback.
  upgrading: a rollback undoes the update and keeps the number of replicas.
  differences:
    - 2-scale-compose | state compose_app | .output[0] was "compose_app 1 [\"RELEASE=2\"]", is "compose_app 2 [\"RELEASE=1\"]" | c87447e dd273dc
    - 2-scale-compose | state compose_app (2) | .output[0] was "compose_app 1 [\"RELEASE=4\"]", is "compose_app 2 [\"RELEASE=3\"]" | dd273dc

- reason: 0.1.0 accepted --attachable, but no container could attach.
  upgrading: Standalone containers can join attachable overlays
  differences:
    - 2-networks | tsctl run --rm --network mesh --ip 172.29.1.50 $IMAGE busybox ip -o -4 address | grep -o '172.29.1.50/24' | .exit was 1, is 0 | c87447e dd273dc
    - 2-networks | tsctl run --rm --network mesh --ip 172.29.1.50 $IMAGE busybox ip -o -4 address | grep -o '172.29.1.50/24' | .output was [], is ["172.29.1.50/24"] | c87447e dd273dc

- reason: The scheduler needs the platforms to keep tasks off nodes that cannot run the image.
  upgrading: A service's placement lists its image's platforms.
  differences:
    - 2-deploy | tsctl service inspect --format '{{json .spec}}' shop_app | .output.task.placement.platforms was [], is [{"os":"linux","architecture":"<architecture>"}] | c87447e
    - 2-deploy | tsctl service inspect --format '{{json .spec}}' shop_db | .output.task.placement.platforms was [], is [{"os":"linux","architecture":"<architecture>"}] | c87447e
    - 2-life-of-a-service | tsctl service inspect web | .output[0].spec.task.placement.platforms was [], is [{"os":"linux","architecture":"<architecture>"}] | c87447e
    - 2-life-of-a-service | tsctl service ps -o json web | .output[0].spec.placement.platforms was [], is [{"os":"linux","architecture":"<architecture>"}] | c87447e
    - 2-life-of-a-service | tsctl service inspect --format '{{json .spec}}' web | .output.task.placement.platforms was [], is [{"os":"linux","architecture":"<architecture>"}] | c87447e

- reason: The two later releases agree on this form, which is also Docker's.
  upgrading: An empty `HostConfig.Binds` is `null`, and empty `Mounts` and `Tmpfs` are omitted
  differences:
    - 2-local-containers | tsctl container inspect box | .output[0].HostConfig.Binds was [], is null | c87447e
    - 2-local-containers | tsctl container inspect box | .output[0].HostConfig.Mounts was [], is missing | c87447e
    - 2-local-containers | tsctl container inspect box | .output[0].HostConfig.Tmpfs was {}, is missing | c87447e

- reason: The command crashed in the bundle of the first release.
  upgrading: It prints the merged Compose file instead of failing.
  differences:
    - 2-deploy | tsctl stack config -c app.yaml -c shop.yaml | .exit was 1, is 0 | c87447e

- reason: Plans printed old and new passwords into the logs of pipelines.
  upgrading: Plans hide the values of variables, commands, labels and options
  differences:
    - '2-deploy-revisions | RELEASE=2 tsctl stack diff -o json --exit-code -c app.yaml ci | .output.changes[0].differences[0] was "task.container.env: - RELEASE=1", is "task.container.env: - RELEASE=(hidden)" | dd273dc 105f4fcf'
    - '2-deploy-revisions | RELEASE=2 tsctl stack diff -o json --exit-code -c app.yaml ci | .output.changes[0].differences[1] was "task.container.env: + RELEASE=2", is "task.container.env: + RELEASE=(hidden)" | dd273dc 105f4fcf'
    - '2-deploy-revisions | RELEASE=2 tsctl stack deploy -o json -c app.yaml ci | .output.changes[0].differences[0] was "task.container.env: - RELEASE=1", is "task.container.env: - RELEASE=(hidden)" | dd273dc 105f4fcf'
    - '2-deploy-revisions | RELEASE=2 tsctl stack deploy -o json -c app.yaml ci | .output.changes[0].differences[1] was "task.container.env: + RELEASE=2", is "task.container.env: + RELEASE=(hidden)" | dd273dc 105f4fcf'
    - '2-deploy-revisions | tsctl stack rollback -o json ci | .output.changes[0].differences[0] was "task.container.env: - RELEASE=2", is "task.container.env: - RELEASE=(hidden)" | dd273dc 105f4fcf'
    - '2-deploy-revisions | tsctl stack rollback -o json ci | .output.changes[0].differences[1] was "task.container.env: + RELEASE=1", is "task.container.env: + RELEASE=(hidden)" | dd273dc 105f4fcf'
    - '2-deploy-revisions | tsctl stack rollback -o json ci 2 | .output.changes[0].differences[0] was "task.container.env: - RELEASE=1", is "task.container.env: - RELEASE=(hidden)" | dd273dc 105f4fcf'
    - '2-deploy-revisions | tsctl stack rollback -o json ci 2 | .output.changes[0].differences[1] was "task.container.env: + RELEASE=2", is "task.container.env: + RELEASE=(hidden)" | dd273dc 105f4fcf'
    - '2-deploy-revisions | RELEASE=3 COMMAND=absent MONITOR=1m tsctl stack deploy -o json --rollback-on-failure -c app.yaml ci | .output.changes[0].differences[0] was "task.container.args: - sleep", is "task.container.args: - (hidden)" | dd273dc 105f4fcf'
    - '2-deploy-revisions | RELEASE=3 COMMAND=absent MONITOR=1m tsctl stack deploy -o json --rollback-on-failure -c app.yaml ci | .output.changes[0].differences[1] was "task.container.args: - 3600", is "task.container.args: - (hidden)" | dd273dc 105f4fcf'
    - '2-deploy-revisions | RELEASE=3 COMMAND=absent MONITOR=1m tsctl stack deploy -o json --rollback-on-failure -c app.yaml ci | .output.changes[0].differences[2] was "task.container.args: + absent", is "task.container.args: + (hidden)" | dd273dc 105f4fcf'
    - '2-deploy-revisions | RELEASE=3 COMMAND=absent MONITOR=1m tsctl stack deploy -o json --rollback-on-failure -c app.yaml ci | .output.changes[0].differences[3] was "task.container.env: - RELEASE=2", is "task.container.env: - RELEASE=(hidden)" | dd273dc 105f4fcf'
    - '2-deploy-revisions | RELEASE=3 COMMAND=absent MONITOR=1m tsctl stack deploy -o json --rollback-on-failure -c app.yaml ci | .output.changes[0].differences[4] was "task.container.env: + RELEASE=3", is "task.container.env: + RELEASE=(hidden)" | dd273dc 105f4fcf'

- reason: A command that could not look up a tag kept the old image, and reported success.
  upgrading: It fails if it cannot look up the tag of an image from a registry.
  differences:
    - 2-deploy-lookup | IMAGE=registry:5000/box:absent tsctl stack diff -c app.yaml looked | .exit was 0, is 1 | b18d9c5f
    - 2-deploy-lookup | tsctl service update -d --image registry:5000/box:absent looked_app | .exit was 0, is 1 | b18d9c5f

- reason: 0.3.0 stopped a migration halfway when a second deploy replaced it.
  upgrading: It waits for a running job, and can reach its `--timeout` meanwhile.
  differences:
    - 2-deploy-job | tsctl stack deploy --timeout 15s -c app.yaml -c migrate.yaml migrating | .exit was 0, is 5 | b18d9c5f

- reason: 0.3.0 took an app's redirect to HTTPS for a working page, and accepted a release that answered every visitor with 500.
  upgrading: It fails if the new release answers clearly worse
  differences:
    - 5-deploy-answers | STATUS=500 tsctl stack deploy -c app.yaml -c site.yaml site | .exit was 0, is 1 | b18d9c5f

- reason: The first overlays hid the servers in a cloud's usual private subnets. A new cluster stores other pools, so that existing ones keep theirs.
  upgrading: A new cluster's overlay networks start at 10.213.0.0
  differences:
    - '1-init | tsctl cluster info -o json | .output[0].spec.addressPools was [], is [{"cidr":"10.213.0.0/16","subnetPrefix":24},{"cidr":"10.64.0.0/12","subnetPrefix":24},{"cidr":"172.16.0.0/16","subnetPrefix":24},{"cidr":"198.18.0.0/16","subnetPrefix":24}] | c87447e dd273dc 105f4fcf b18d9c5f 0bbc13b6 8c7f2b826'
