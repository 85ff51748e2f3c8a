//go:build linux || darwin

package link

import "golang.org/x/sys/unix"

// systemClock is monotonic, and counts the time in which the machine sleeps. Go's own monotonic
// clock does not, so a worker would wake up believing in a lease that has long expired.
func systemClock() instant {
	var now unix.Timespec
	if err := unix.ClockGettime(sleepCountingClock, &now); err != nil {
		return runtimeClock()
	}
	return instant(now.Nano())
}
