// Delays TCP traffic by less than a millisecond, which Node's timers cannot do.
//
//	delay-proxy MICROSECONDS TARGET...
//
// Prints one line with an address for each target, then forwards connections until standard input is closed. The
// delay applies to each direction.
package main

import (
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"
)

type packet struct {
	due   time.Time
	bytes []byte
}

func main() {
	micros, err := strconv.Atoi(os.Args[1])
	check(err)
	// A sleeping writer occupies a processor, which must not hold up the readers.
	runtime.GOMAXPROCS(64)
	addresses := []string{}
	for _, target := range os.Args[2:] {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		check(err)
		addresses = append(addresses, listener.Addr().String())
		go serve(listener, target, time.Duration(micros)*time.Microsecond)
	}
	fmt.Println(strings.Join(addresses, " "))
	io.Copy(io.Discard, os.Stdin)
}

func serve(listener net.Listener, target string, delay time.Duration) {
	for {
		near, err := listener.Accept()
		check(err)
		far, err := net.Dial("tcp", target)
		if err != nil {
			near.Close()
			continue
		}
		go forward(near, far, delay)
		go forward(far, near, delay)
	}
}

func forward(from net.Conn, to net.Conn, delay time.Duration) {
	packets := make(chan packet, 1024)
	defer close(packets)
	go deliver(packets, to)
	buffer := make([]byte, 64*1024)
	for {
		count, err := from.Read(buffer)
		if err != nil {
			return
		}
		packets <- packet{time.Now().Add(delay), append([]byte(nil), buffer[:count]...)}
	}
}

func deliver(packets <-chan packet, to net.Conn) {
	defer to.Close()
	// Go's own timers round up to a millisecond, and the kernel adds 50 microseconds of slack by default.
	runtime.LockOSThread()
	syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_SET_TIMERSLACK, 1, 0)
	for each := range packets {
		for left := time.Until(each.due); left > 0; left = time.Until(each.due) {
			span := syscall.NsecToTimespec(left.Nanoseconds())
			syscall.Nanosleep(&span, nil)
		}
		to.Write(each.bytes)
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
