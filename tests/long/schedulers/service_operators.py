"""What the operators of a service in services.py do to its schedulers."""
import itertools
import random
import signal
import time
from collections.abc import Callable

import waiting
from service_judge import DISABLED, LONGEST_SILENT_FAULT_S
from service_site import INTERVAL_S, JOBS_PATH, BadFile, Jobs, Pod, Site, Steps

OTHER_INTERVAL_S = 7
SHARED_INTERVAL_S = 10
PODS_PER_SERVICE = 2
LASTING_FAULT_S = 75  # The check must notice a job that has stopped for this long.
LONG_FAULT_S = LONGEST_SILENT_FAULT_S + 15


class Service:
    """A service, and the things that its operators do to it."""

    def __init__(self, site: Site, name: str, shared: Jobs, has_group: bool, seed: int) -> None:
        self._site = site
        self._name = name
        self._has_group = has_group
        self._chance = random.Random(f"{seed} {name}")
        self._host_numbers = itertools.count(1)
        self._main_job = f"{name}-main"
        self._extra_job = f"{name}-extra"
        self.release = {self._main_job: INTERVAL_S, self._extra_job: INTERVAL_S, **shared}
        self.troubled: set[str] = set()
        self.orphans: set[str] = set()  # Jobs that an undone deploy has left without a retirement.
        self.all_pods: list[Pod] = []
        self._pods = [self._start(self.release) for _ in range(PODS_PER_SERVICE)]
        self.old_pods: list[Pod] = []

    def _start(self, file: Jobs | BadFile, *options: str, joins_group: bool = True) -> Pod:
        command = [self._site.program, "schedule", "--json", JOBS_PATH, *options]
        group = self._name if joins_group and self._has_group else ""
        pod = Pod(self._site, f"{self._name}-{next(self._host_numbers)}", file, command, group)
        self.all_pods.append(pod)
        return pod

    def add_old_scheduler(self, program: str) -> None:
        """This one keeps its host, and is reloaded in each deploy."""
        command = [program, "schedule", "--json", JOBS_PATH]
        group = self._name if self._has_group else ""
        self.old_pods.append(Pod(self._site, f"{self._name}-old", self.release, command, group))
        self.all_pods += self.old_pods

    def _roll_out(self, file: Jobs | BadFile) -> Steps:
        replaced, self._pods = self._pods, []
        for _ in range(PODS_PER_SERVICE):
            self._pods.append(self._start(file))
            yield self._chance.uniform(0, 4)
            deadline = time.time() + LASTING_FAULT_S
            while not self._pods[-1].is_ready():
                if time.time() > deadline:
                    raise waiting.Stuck(f"a scheduler of {self._name} does not become ready")
                yield 1
            if replaced:
                replaced.pop().stop()

    def _replace_pods(self) -> Steps:
        reloads_old_first = self._chance.random() < 0.5
        for pod in self.old_pods if reloads_old_first else []:
            pod.reload(self.release)
        yield from self._roll_out(self.release)
        for pod in [] if reloads_old_first else self.old_pods:
            pod.reload(self.release)

    def _own_jobs_without_old_scheduler(self) -> set[str]:
        """The jobs that stop with this service's new schedulers, and were fine until now."""
        jobs = set() if self.old_pods else set(self.release)
        return jobs - self.troubled

    def _with_other_interval(self) -> Jobs:
        is_usual = self.release[self._main_job] == INTERVAL_S
        return {**self.release, self._main_job: OTHER_INTERVAL_S if is_usual else INTERVAL_S}

    def deploy_other_schedule(self) -> Steps:
        self.release = self._with_other_interval()
        yield from self._replace_pods()

    def deploy_other_jobs(self) -> Steps:
        self.release = dict(self.release)
        is_deleted = self.release.pop(self._extra_job, None) is not None
        if not is_deleted:
            self.release[self._extra_job] = INTERVAL_S
        # Without a group, a deleted job is unattended. One that returns has missed some times.
        if not (is_deleted and self._has_group):
            self.troubled.add(self._extra_job)
        yield from self._replace_pods()
        if not is_deleted:
            self.troubled.remove(self._extra_job)

    def _abort_canary(self, jobs: Jobs) -> Steps:
        canary = self._start(jobs)
        yield self._chance.uniform(3, 12)
        canary.stop(self._chance.choice([signal.SIGTERM, signal.SIGKILL]))

    def canary_with_other_schedule(self) -> Steps:
        yield from self._abort_canary(self._with_other_interval())
        yield self._chance.choice([10, LASTING_FAULT_S])

    def canary_without_a_job(self) -> Steps:
        yield from self._abort_canary(
            {job: interval for job, interval in self.release.items() if job != self._main_job}
        )

    def canary_that_disables_a_job(self) -> Steps:
        self.troubled.add(self._main_job)
        yield from self._abort_canary({**self.release, self._main_job: DISABLED})
        yield LASTING_FAULT_S
        if self._chance.random() < 0.5:
            yield from self._replace_pods()
        else:
            self._chance.choice(self._pods).reload(self.release)
        self.troubled.remove(self._main_job)

    def _new_job(self) -> str:
        return f"{self._name}-new{next(self._host_numbers)}"

    def _await_end_of(self, job: str, retires: bool) -> Steps:
        """The job is in no file any more. Unless it retires by itself, an operator must do that."""
        self.troubled.remove(job)
        if retires:
            yield LASTING_FAULT_S
            return
        self.orphans.add(job)
        yield LONG_FAULT_S
        while self._site.run("jobs", "retire", job).returncode != 0:
            yield 1
        self.orphans.remove(job)

    def canary_that_adds_a_job(self) -> Steps:
        job = self._new_job()
        self.troubled.add(job)
        canary = self._start({**self.release, job: INTERVAL_S})
        yield self._chance.uniform(3, 12)
        while not self._site.has_schedule_of(job):
            yield 1
        crashes = self._chance.random() < 0.3
        canary.stop(signal.SIGKILL if crashes else signal.SIGTERM)
        yield from self._await_end_of(job, retires=self._has_group and not crashes)

    def green_is_switched_back(self) -> Steps:
        job = self._new_job()
        self.troubled.add(job)
        blue = self.release
        self.release = {**self._with_other_interval(), job: INTERVAL_S}
        yield from self._replace_pods()
        yield self._chance.uniform(10, 30)
        self.release = blue
        yield from self._replace_pods()
        yield from self._await_end_of(job, retires=self._has_group)

    def broken_file(self) -> Steps:
        file = self._chance.choice([BadFile.EMPTY, BadFile.TYPO])
        for pod in self._pods:
            pod.reload(file)
        newcomer = self._start(file)
        yield LASTING_FAULT_S
        newcomer.stop()
        for pod in self._pods:
            pod.reload(self.release)

    def template_without_jobs(self) -> Steps:
        stopped = self._own_jobs_without_old_scheduler()
        self.troubled |= stopped
        if self._chance.random() < 0.5:
            yield from self._roll_out(BadFile.BARE_JOBS)
        else:
            for pod in self._pods:
                pod.reload(BadFile.BARE_JOBS)
        yield LASTING_FAULT_S
        yield from self._replace_pods()
        self.troubled -= stopped

    def wrong_password(self) -> Steps:
        nodes = self._site.environment["HOLDFAST_NODES"].replace("://", "://nobody:wrong@")
        newcomer = self._start(self.release, "--nodes", nodes)
        newcomer.jobs = {}
        yield 20
        if newcomer.is_ready():
            raise waiting.Stuck("a scheduler with a wrong password would replace a working one")
        newcomer.stop()

    def job_name_of_another_group(self) -> Steps:
        if "report" in self.release:
            return
        own_release = self.release
        self.release = {**own_release, "report": SHARED_INTERVAL_S}
        yield from self._replace_pods()
        yield LONG_FAULT_S
        self.release = own_release
        yield from self._replace_pods()

    def outage_beside_a_service_without_jobs(self) -> Steps:
        stranger = self._start({}, joins_group=False)
        yield self._chance.uniform(0, 6)
        stopped = self._own_jobs_without_old_scheduler()
        self.troubled |= stopped
        number = self._chance.choice([signal.SIGTERM, signal.SIGKILL])
        while self._pods:
            self._pods.pop().stop(number)
        yield LASTING_FAULT_S
        yield from self._replace_pods()
        stranger.stop()
        self.troubled -= stopped

    def operate(self, until: float) -> Steps:
        episodes: list[Callable[[], Steps]] = [
            self.deploy_other_schedule,
            self.deploy_other_jobs,
            self.canary_with_other_schedule,
            self.canary_without_a_job,
            self.canary_that_disables_a_job,
            self.canary_that_adds_a_job,
            self.green_is_switched_back,
            self.broken_file,
            self.template_without_jobs,
            self.wrong_password,
            self.job_name_of_another_group,
            self.outage_beside_a_service_without_jobs,
        ]
        while True:
            self._chance.shuffle(episodes)
            for episode in episodes:
                yield self._chance.uniform(6, 20)
                if time.time() > until:
                    return
                self._site.note(self._name, episode.__name__.replace("_", " "))
                yield from episode()
