package link

import "golang.org/x/sys/unix"

// sleepCountingClock goes on while the machine sleeps.
const sleepCountingClock = unix.CLOCK_BOOTTIME
