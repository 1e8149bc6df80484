#!/bin/sh
# The work of a job that `holdfast run` or `holdfast schedule` starts. ways.py describes what it does.
trap 'echo told to stop; exit 0' TERM
echo started
# The loop also ends if the test has removed the directory.
while [ -e output ]; do
  [ ! -e succeed ] || exit 0
  [ ! -e fail ] || exit 3
  sleep 0.1
done
